package postgres

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"paceline/resources/cluster"
	"paceline/resources/native"
)

// A database with other_sites has its primary at one site, which a ticket decides. The others are standby clusters: each of their nodes is an
// asynchronous replica of that primary. Their Record names no Primary, and its Copies are the nodes that keep up.

const (
	// surveyPause is the survey interval while the replica keeps up, and also how far it may lag behind the other local replicas.
	surveyPause = 5 * time.Second
	// stalledAfter is how long a promotion waits for another site's WAL without progress.
	stalledAfter = 10 * time.Second
)

// isStandby reports whether the primary is, or last was, at another site.
func (r Record) isStandby() bool { return r.System != "" && r.Primary == "" }

// standbyName is a node's application name at another site. No node there has it, so it never counts as a synchronous replica.
func standbyName(node string) string { return "standby/" + node }

// standby is the controller's state about the other sites.
type standby struct {
	results chan surveyResult // capacity 1; nil while no survey is under way
	last    surveyResult
	ended   time.Time
	goal    Found // where the primary was when this node began to catch up
	had     Found // where this node was at hadAt
	hadAt   time.Time
	mark    surveyResult // that measureLag waits for the replica to reach
}

// surveyResult is the outcome of a survey of the other sites.
type surveyResult struct {
	record  string     // the Record before it began
	primary serverInfo // the one to follow; without a host if there is none
	why     string     // why there is none
	forked  bool       // there is one, and it does not continue the local data
	began   time.Time
	// complete: every node of the other sites responded, and none is the primary.
	complete bool
}

// pollOtherSites surveys the other sites in the background, since a local failover must not wait for them. If the primary is there, this
// site becomes a standby cluster. serves is true if the local server is running.
func (c *controller) pollOtherSites(ctx context.Context, state cluster.State, serves bool) error {
	b := &c.standby
	if len(c.s.otherSites) == 0 || slices.ContainsFunc(state.Instances, c.isPrimary) {
		*b = standby{}
		return nil
	}
	select {
	case b.last = <-b.results:
		b.results, b.ended = nil, time.Now()
		// A local promotion changes the record first, which invalidates an earlier survey.
		if p := b.last.primary; p.host != "" && !c.record.isStandby() && b.last.record == c.recordText {
			c.log.Info("following the primary at another site", "primary", p.host)
			return c.commit(ctx, func(n *Record) { n.System, n.Primary, n.Copies, n.Found = p.System, "", nil, nil })
		}
	default:
	}
	pause := pollInterval
	if c.record.isStandby() && c.record.Has(c.self) && c.follower.since.IsZero() && b.last.primary.host != "" {
		pause = surveyPause
	}
	if b.results == nil && time.Since(b.ended) >= pause {
		results, s, text, system := make(chan surveyResult, 1), c.s, c.recordText, c.record.System
		b.results = results
		go func() { // it ends with ctx, or when its queries time out
			began := time.Now()
			found := c.r.findPrimary(ctx, s, system, serves)
			found.record, found.began = text, began
			results <- found
		}()
	}
	return nil
}

// findPrimary looks at the other sites for the primary of a database; system "" is any.
func (r *Runner) findPrimary(ctx context.Context, s settings, system string, serves bool) surveyResult {
	own := serverInfo{System: system}
	if serves {
		var err error
		if own, err = r.queryServer(ctx, s, ""); err != nil {
			return surveyResult{why: err.Error()}
		}
	}
	seen, unreachable := r.survey(ctx, s, surveyMax)
	if best := bestSource(own, seen); best.primary {
		return surveyResult{primary: best}
	}
	if i := slices.IndexFunc(seen, func(s serverInfo) bool { return s.primary }); i >= 0 {
		what := "was promoted without the writes of the last primary known to this site"
		if seen[i].System != own.System {
			what = "has a different database (system identifier " + seen[i].System + ")"
		}
		return surveyResult{forked: true, why: fmt.Sprintf("the primary on %s %s: nothing was changed at this site. To use that primary's data, back up what you need, stop the database at this site, "+
			"and empty %s on all nodes of this site", seen[i].host, what, s.datadir)}
	}
	if unreachable != nil {
		return surveyResult{why: "no other site has a reachable primary (" + unreachable.Error() + ")"}
	}
	return surveyResult{why: "no other site has a primary", complete: true}
}

// mayInitialize reports whether a database may be initialized here. With other sites the operator must confirm: an unreachable one may have
// it.
func (c *controller) mayInitialize(ctx context.Context, state cluster.State) (bool, error) {
	if len(c.s.otherSites) == 0 || c.record.Primary == c.self {
		return true, nil
	}
	if err := c.pollOtherSites(ctx, state, false); err != nil || c.standby.last.why == "" {
		return false, err
	}
	c.setDegraded(fmt.Sprintf("this node has no data, and %s. If no site has the database yet, initialize it here: paceline node attribute %s set %s %s --until-reboot",
		c.standby.last.why, c.self, BeginAnew, c.s.resource))
	return c.takeConsent(ctx, c.self, BeginAnew)
}

// handleNoRemotePrimary handles a replica that finds no primary at the other sites. That is normal while the ticket moves.
func (c *controller) handleNoRemotePrimary(ctx context.Context, state cluster.State) error {
	if c.follower.since.IsZero() {
		c.follower.since = time.Now()
	}
	last, without := c.standby.last, time.Since(c.follower.since)
	switch {
	case !last.forked && without < noPrimaryAfter:
		return nil
	case !last.forked && !slices.ContainsFunc(c.record.Copies, func(n string) bool { return isReachable(state, n) }):
		return c.handleNoPrimary(ctx, state)
	}
	c.setDegraded(last.why)
	return c.reportCopy(ctx, cluster.Copy{State: "stopped", Lag: without, Note: "not following a primary"})
}

// updateStandbyCopies commits which nodes of a standby cluster may be promoted. A node joins when it reaches the position that the primary
// had when it began to follow. The others remove it when it lacks what they had surveyPause ago.
func (c *controller) updateStandbyCopies(ctx context.Context, state cluster.State) error {
	b := &c.standby
	if c.record.Has(c.self) && time.Since(b.hadAt) < surveyPause {
		return nil
	}
	own, err := c.r.queryServer(ctx, c.s, "")
	if err != nil {
		return err
	}
	had := b.had
	b.had, b.hadAt = own.Found, time.Now()
	if !c.record.Has(c.self) {
		if b.goal.System == "" {
			b.goal = b.last.primary.Found
		}
		if own.isBehind(b.goal) {
			return nil
		}
		b.goal = Found{}
		return c.commit(ctx, func(n *Record) { n.Copies = append(n.Copies, c.self) })
	}
	var gone []string
	for _, n := range others(c.record.Copies, c.self) {
		host, err := addressOf(state, n)
		var theirs serverInfo
		if err == nil && isReachable(state, n) {
			theirs, err = c.r.queryServer(ctx, c.s, host)
		}
		if had.System != "" && (err != nil || theirs.isBehind(had)) {
			gone = append(gone, n)
		}
	}
	if len(gone) == 0 {
		return nil
	}
	c.log.Info("nodes lag behind the other site and will not be promoted", "nodes", gone)
	return c.commit(ctx, func(n *Record) { n.Copies = without(n.Copies, gone) })
}

// withdraw removes a standby cluster's node from the promotion candidates before its data is changed.
func (c *controller) withdraw(ctx context.Context) error {
	if !c.record.isStandby() {
		return nil
	}
	if err := c.setAttribute(ctx, &c.follower.score, "master-"+c.s.resource, neverPromote); err != nil {
		return err
	}
	for c.record.isStandby() { // even if it is no candidate: the commit detects a concurrent promotion at this site
		err := c.commit(ctx, func(n *Record) { n.Copies = others(n.Copies, c.self) })
		if !errors.Is(err, cluster.ErrChanged) {
			return err
		}
		if err := c.refreshRecord(ctx, 0); err != nil {
			return err
		}
	}
	return errors.New("this site has taken over in the meantime")
}

// fetchFromOtherSites fetches, before a promotion, the WAL that only reachable nodes of other sites have. A planned switchover therefore
// loses nothing, however large the lag was.
func (r *Runner) fetchFromOtherSites(ctx context.Context, s settings, d *db, record Record, self string) error {
	native.Doing(ctx, "querying the WAL positions of the other sites")
	own, err := r.queryServer(ctx, s, "")
	if err != nil {
		return err
	}
	within := surveyMax
	lag := checkMaxLag(s.maxLag, s.currentAt(), time.Now())
	if !record.isStandby() && record.Primary != self && lag == "" {
		within = peerQueryTimeout // a lost site must not delay a failover within this one
	}
	seen, unreachable := r.survey(ctx, s, within) // errors are expected: an unreachable site is the usual reason to take over
	best := bestSource(own, seen)
	restores, err := r.replacements(ctx, s, record.System)
	switch {
	case err != nil:
		return err
	case best.primary:
		return fmt.Errorf("%s, at another site, is the primary: check that the promoted role depends on the same ticket at all sites", best.host)
	case restores.awaitPromotion(record, self): // the other sites' later writes were discarded
		return nil
	case lag != "" && unreachable != nil:
		return errors.New(lagHint(s, self, lag))
	case best.host == "", !record.isStandby() && best.Timeline == own.Timeline: // what a primary of this site acknowledged is here
		return nil
	}
	native.Doing(ctx, "fetching the latest WAL from %s", best.host)
	if err := r.follow(ctx, s, d, r.conninfo(s, best.host, standbyName(self)), ""); err != nil {
		return err
	}
	if err := s.waitForPosition(ctx, best.Found); err != nil {
		return fmt.Errorf("%s, at another site, has writes that this node cannot fetch (%w): move the ticket back, or stop the database there to continue without them", best.host, err)
	}
	return nil
}

// waitForPosition waits until the local replica reaches goal, as long as it makes progress.
func (s settings) waitForPosition(ctx context.Context, goal Found) error {
	d, err := s.connectLocal(ctx, forReplication)
	if err != nil {
		return err
	}
	defer d.close()
	var last Found
	for moved := time.Now(); time.Since(moved) < stalledAfter; time.Sleep(fastPoll) {
		now, err := identifySystem(ctx, d)
		if err != nil || !now.isBehind(goal) {
			return err
		}
		if now != last {
			last, moved = now, time.Now()
		}
	}
	return errors.New(lastLogError(s.log))
}
