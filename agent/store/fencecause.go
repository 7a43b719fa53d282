package store

import (
	"slices"
	"strings"

	"paceline/agent/cib"
)

// FenceEvent.Cause is not in baseFormat, but every fencing has one. Entries and snapshots therefore carry it at the end of Detail,
// which older releases store and display as it is. Entries that have it as a field (release 0a3b7da wrote those) are still read.
const causeOpen, causeClose = "[cause: ", "]"

func packCause(e cib.FenceEvent) cib.FenceEvent {
	if e.Cause == "" {
		return e
	}
	if e.Action != "on" { // the scheduler quotes the Detail of a failed unfencing, and needs no cause for it
		if e.Detail != "" {
			e.Detail += " "
		}
		e.Detail += causeOpen + e.Cause + causeClose
	}
	e.Cause = ""
	return e
}

func unpackCause(e cib.FenceEvent) cib.FenceEvent {
	text, closed := strings.CutSuffix(e.Detail, causeClose)
	before, cause, opened := strings.CutLast(text, causeOpen)
	if !closed || !opened || e.Cause != "" || e.Action == "on" {
		return e
	}
	detail, spaced := strings.CutSuffix(before, " ")
	if cause != "" && spaced == (detail != "") {
		e.Detail, e.Cause = detail, cause
	}
	return e
}

// mapChange returns the change with convert applied to its fencing events. The original is not modified.
func mapChange(change cib.Change, convert func(cib.FenceEvent) cib.FenceEvent) cib.Change {
	if change.RecordFence != nil {
		record := *change.RecordFence
		record.Event = convert(record.Event)
		change.RecordFence = &record
	}
	change.Batch = slices.Clone(change.Batch)
	for i := range change.Batch {
		change.Batch[i] = mapChange(change.Batch[i], convert)
	}
	return change
}

// mapHistory returns the CIB with convert applied to its fencing history. The original is not modified.
func mapHistory(c *cib.CIB, convert func(cib.FenceEvent) cib.FenceEvent) *cib.CIB {
	out := *c
	out.Status.Fencing = slices.Clone(c.Status.Fencing)
	for i, e := range out.Status.Fencing {
		if e != nil {
			out.Status.Fencing[i] = new(convert(*e))
		}
	}
	return &out
}
