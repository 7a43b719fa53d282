package postgres

import (
	"fmt"
	"math"
	"math/rand/v2"
	"strconv"
	"strings"
	"testing"
)

func TestPreference(t *testing.T) {
	last := math.MaxInt
	for _, e := range []evidence{{primaryFull: true}, {}, {lagSeconds: 15}, {lagSeconds: 1e6}, {lacksSlots: true}, {lacksSlots: true, lagSeconds: 1e6}, {full: true, primaryFull: true}} {
		e.self, e.record = "a", Record{Primary: "b", Copies: []string{"a", "b"}}
		text, _ := e.judge(nil)
		score, err := strconv.Atoi(text)
		if err != nil || score >= last || score < 1 {
			t.Errorf("%+v has the score %s, after %d", e, text, last)
		}
		last = score
	}
}

// modelCopy is a data directory. Each write is one byte of WAL, with a value that is never repeated.
type modelCopy struct {
	trail  trail
	writes string
}

// modelStore is what the cluster's log holds.
type modelStore struct {
	record Record
	marks  marks
}

// playPromotions draws writes, quorum commit, failures, forced quorums, consents and restored directories, and promotes whichever node judge allows. The
// selection of synchronous replicas is one step here; copies_test.go takes it apart. It counts the comparisons in seen.
//
// Two cases are left out, because no evidence remains: a quorum that is forced on a log which an earlier consent discarded, and a restored
// directory whose floor a forced quorum has discarded.
func playPromotions(seed uint64, seen map[string]int) error {
	rng := rand.New(rand.NewPCG(seed, 0))
	all := nodes[:2+rng.IntN(3)]
	now := modelStore{Record{System: "1", Primary: "a", Copies: all, Members: all}, marks{highest: 1, log: "0"}}
	copies, backups := map[string]modelCopy{}, map[string]modelCopy{}
	for _, n := range all {
		copies[n] = modelCopy{trail: trail{point: point{timeline: 1}}}
		backups[n] = copies[n]
	}
	primary, log, acked, logs, restored := "a", "0", "", []modelStore{now}, false
	for step := 1; step < 60; step++ {
		n, own := all[rng.IntN(len(all))], copies[primary]
		forked := now.marks.forked(now.record, log)
		switch what := rng.IntN(8); {
		case primary != "" && what < 3: // a write, which is acknowledged unless the primary fails first
			own.writes += string(rune(step))
			own.trail.at++
			if copies[primary] = own; what == 0 {
				primary = ""
				break
			}
			for _, other := range now.record.Copies {
				if other != n || now.record.Quorum == noQuorum {
					copies[other] = own
				}
			}
			acked = own.writes
		case primary != "" && what < 6 && n != primary: // a replica leaves or joins
			if now.record.Quorum != noQuorum {
				for _, other := range others(now.record.Copies, n) {
					copies[other] = own
				}
				now.record.Quorum = noQuorum
			}
			if now.record.Copies = others(now.record.Copies, n); what == 3 {
				copies[n], backups[n], now.record.Copies = own, own, append(now.record.Copies, n)
			}
		case primary != "" && what == 6: // a planned stop, after which a directory may be restored
			for _, n := range now.record.Copies {
				copies[n] = own
			}
			now.marks.raise(own.trail, own.trail.point)
			if primary = ""; rng.IntN(4) == 0 {
				copies[n], restored = backups[n], true
			}
		case primary != "" && len(now.record.Copies) > 2 && seed%2 == 0:
			for _, n := range now.record.Copies {
				copies[n] = own
			}
			now.record.Quorum = quorumOpen
		case primary != "":
		case what == 0 && !restored:
			now, log = logs[rng.IntN(len(logs))], strconv.Itoa(step)
		case what == 1 && rng.IntN(4) == 0: // accept-loss, after which the other nodes are rewound
			now.record.Copies, now.marks.floor, now.marks.log, acked, logs = []string{n}, point{}, log, "", nil
			now.record.Quorum = noQuorum
			for _, other := range all {
				copies[other], backups[other] = copies[n], copies[n]
			}
		case what < 4 && forked:
			trails := map[string]trail{}
			for _, up := range all {
				if what == 2 || up != n {
					trails[up] = copies[up].trail
				}
			}
			if complete := completeCopies(all, trails); len(complete) > 0 {
				now.record.Copies, now.record.Quorum, now.marks.log = complete, noQuorum, log
				seen["fork"]++
			}
		default:
			if now.record.Quorum != noQuorum && !forked {
				trails := map[string]trail{}
				for _, up := range all {
					if rng.IntN(2) == 0 {
						trails[up] = copies[up].trail
					}
				}
				if holder := quorumHolder(now.record, now.marks, trails); holder != "" {
					if what%2 == 0 && trails[holder].contains(copies[n].trail.point) { // it fetches the WAL in time
						copies[n], trails[n] = copies[holder], trails[holder]
					}
					now.record = closeQuorum(now.record, holder, trails)
					seen["quorum"]++
				}
			}
			own = copies[n]
			e := evidence{self: n, record: now.record, marks: now.marks, log: log, own: own.trail}
			if score, _ := e.judge(func(string) bool { return true }); score == neverPromote {
				break
			}
			if now.record.Quorum != noQuorum { // the last primary needs no other trail
				now.record = closeQuorum(now.record, n, map[string]trail{n: own.trail})
			}
			if !strings.HasPrefix(own.writes, acked) {
				return fmt.Errorf("step %d: %q were acknowledged, and a node with %q is promoted: %+v", step, acked, own.writes, e)
			}
			now.marks.highest = max(now.marks.highest, own.trail.timeline) + 1
			own.trail = trail{own.trail.ends(), point{now.marks.highest, own.trail.at}}
			primary, now.record.Primary, copies[n] = n, n, own
		}
		logs = append(logs, now)
	}
	return nil
}

func TestNoAcknowledgedWriteIsLostWithoutConsent(t *testing.T) {
	seen := map[string]int{}
	for seed := range uint64(100_000) {
		if err := playPromotions(seed, seen); err != nil {
			t.Fatalf("seed %d: %v", seed, err)
		}
	}
	if seen["fork"] == 0 || seen["quorum"] == 0 {
		t.Errorf("a kind of comparison was never drawn: %v", seen)
	}
}
