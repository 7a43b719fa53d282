// Package sites joins clusters in several places, each a site of its own, so that they give each other tickets, and has arbitrators beside them.
//
//	site east (coordinator) --Question--> any node of site west --> its coordinator, which commits what it promises, and answers
//	                        --Question--> arbitrator: one file
//
// A Council is a member's part: it answers for the tickets' registers. Sites is the room of a cluster's node: on the coordinator it also asks
// for the tickets that something hangs on here, tells the nodes for how long the site has them, and commits whether it does.
//
// Guarantees: what package register promises, for what it asks of who runs it. What a member said is on its disks before anybody hears it. Who
// speaks for a site leads it at some moment after the question came. The members know each other by a key that is none of their clusters'.
// A change of the members is a change of one of them, known to all before the next.
//
// Another site takes a ticket over automatically only where watchdogs enforce its loss; takeover.go has the rule.
//
// A ticket is granted by hand until a person has the sites give it to each other: then every site agrees first, and refuses to grant it by hand
// from then on. A cluster that is no site does nothing here.
//
// Councils are tested with members in memory; whole clusters with an arbitrator, in virtual time and under drawn faults, by package agent.
package sites
