package scheduler

import (
	"strings"

	"paceline/agent/cib/settings"
)

// awayFromTarget outweighs any usual stickiness or preference. It is finite, so that those still choose among the other nodes.
const awayFromTarget = 10_000

// preferOtherNodes places a native BMC device where its monitor shows that the target can be fenced: on any node but that target.
func (w *world) preferOtherNodes() {
	for _, r := range w.all {
		if !r.primitive() || !r.isDevice() || r.conf == nil || r.inClone() != nil {
			continue
		}
		target := settings.Of(&w.cib.Configuration).BMCTarget(r.conf)
		for _, n := range w.nodes {
			if target != "" && !strings.EqualFold(n.name, target) && r.scores[n.idx] >= 0 {
				r.addAt(n, awayFromTarget)
			}
		}
	}
}
