package outcome

import (
	"strconv"
	"strings"

	"paceline/agent/cib"
	"paceline/agent/cib/instance"
	"paceline/agent/cib/settings"
	"paceline/resources"
)

// NoteDisks adds a VM's disks to a record that may leave it active, so that the scheduler starts no other VM on them. A start takes them from the
// configuration. Later records carry them on, because a running VM keeps its disks through reloads and migrations.
func NoteDisks(c *cib.CIB, st *cib.NodeState, resource string, agent cib.Agent, rec *cib.OpRecord) {
	if agent != settings.VMAgent || rec.IntervalMS == "0" && instance.StateAfter(rec) == instance.Stopped {
		return
	}
	if rec.Operation == resources.MigrateFrom {
		if own := lastRecord(st, resource); own == nil || own.Operation != resources.MigrateFrom || !isPending(own) {
			st = c.NodeState(rec.MigrateSource)
		}
	}
	var disks []string
	if last := lastRecord(st, resource); last != nil && (rec.Operation != resources.Start || isPending(last) && !isPending(rec)) {
		disks = settings.RecordedDisks(last)
	}
	if vm := c.Configuration.Resource(cib.BaseID(resource)); len(disks) == 0 && vm != nil {
		disks = settings.Of(&c.Configuration).DiskDigests(vm)
	}
	setDisks(rec, disks)
}

func setDisks(rec *cib.OpRecord, disks []string) {
	if len(disks) > 0 {
		rec.Extra = append(rec.Extra, cib.Attr{Name: settings.DisksAttribute, Value: strings.Join(disks, " ")})
	}
}

func isPending(op *cib.OpRecord) bool { return op.OpStatus == strconv.Itoa(cib.OpPending) }

func lastRecord(st *cib.NodeState, resource string) *cib.OpRecord {
	return instance.On(st, resource).Latest()
}
