package postgres

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"paceline/resources/cluster"
	"paceline/resources/host/logfile"
)

// ensureSlots gives a primary the permanent slots, and one for each of nodes but itself.
func (c *controller) ensureSlots(ctx context.Context, state cluster.State, nodes []string) (err error) {
	if state.Fresh {
		err = c.dropSlots(ctx, state.Nodes)
	}
	var names []string
	for _, n := range state.Nodes {
		if n.Name != c.self && slices.Contains(nodes, n.Name) {
			names = append(names, slot(n.Name))
		}
	}
	return errors.Join(err, c.createSlots(ctx, append(names, c.s.slots...)))
}

// createSlots creates the physical slots that are missing or invalidated.
func (c *controller) createSlots(ctx context.Context, names []string) (failed error) {
	for _, name := range names {
		_, err := c.db.rows(ctx, fmt.Sprintf(`select pg_drop_replication_slot(slot_name) from pg_replication_slots
			where slot_name = %s and slot_type = 'physical' and wal_status = 'lost';
			select pg_create_physical_replication_slot(%[1]s, true) where not exists (select from pg_replication_slots where slot_name = %[1]s)`, quote(name)))
		if err != nil {
			failed = fmt.Errorf("cannot create the replication slot %s: %w", name, err)
		}
	}
	return failed
}

// dropSlots drops the agent's unused slots, which would retain WAL, except those of the nodes in keep.
func (c *controller) dropSlots(ctx context.Context, keep []cluster.Node) error {
	sql := "select pg_drop_replication_slot(slot_name) from pg_replication_slots where not active and slot_type = 'physical' and slot_name like 'paceline\\_%'"
	for _, n := range keep {
		if n.Name != c.self {
			sql += " and slot_name <> " + quote(slot(n.Name))
		}
	}
	_, err := c.db.rows(ctx, sql)
	return err
}

// failoverSlots lists the failover slots that the server has as the primary, or would have after a promotion.
const failoverSlots = `select slot_name from pg_replication_slots
	where failover and not temporary and invalidation_reason is null and (synced or not pg_is_in_recovery()) order by 1`

// copySlots advances a replica's permanent slots to the primary's positions, and finds the failover slots that it lacks.
func (c *controller) copySlots(ctx context.Context, state cluster.State) error {
	f := &c.follower
	from, ok := c.source(state)
	if !ok || time.Since(f.slotsCopiedAt) < requestPause {
		return nil
	}
	f.slotsCopiedAt = time.Now()
	logical, err := c.db.rows(ctx, "select 1 from pg_settings where name = 'sync_replication_slots' and current_setting('wal_level') = 'logical'")
	if err != nil || len(logical)+len(c.s.slots) == 0 {
		return err
	}
	remote, cancel := context.WithTimeout(ctx, fetchMax)
	defer cancel()
	p, err := c.connectPrimary(remote, from)
	if err != nil {
		return err
	}
	defer p.db.close()
	positions, err := p.db.rows(remote, "select slot_name, restart_lsn from pg_replication_slots where slot_type = 'physical' and restart_lsn is not null")
	failed := errors.Join(err, c.createSlots(ctx, c.s.slots))
	for _, row := range positions {
		if slices.Contains(c.s.slots, row[0]) {
			_, err := c.db.rows(ctx, fmt.Sprintf(`select pg_replication_slot_advance(slot_name, %s) from pg_replication_slots
				where slot_name = %s and not active and restart_lsn < least(%[1]s, pg_last_wal_replay_lsn())`, quote(row[1]), quote(row[0])))
			failed = errors.Join(failed, err)
		}
	}
	if len(logical) == 0 {
		return failed
	}
	there, err := p.db.rows(remote, failoverSlots)
	here, err1 := c.db.rows(ctx, failoverSlots)
	if err := errors.Join(err, err1); err != nil {
		return err
	}
	f.missingSlots = without(slices.Concat(there...), slices.Concat(here...))
	for _, name := range f.missingSlots {
		if c.checkManaged(state) == nil { // PostgreSQL does not synchronize a slot whose name is taken by that of a former primary
			_, err := c.db.rows(ctx, "select pg_drop_replication_slot(slot_name) from pg_replication_slots where failover and not synced and not active and slot_name = "+quote(name))
			failed = errors.Join(failed, err)
		}
	}
	return failed
}

// slotFindings adds what the operator should know about slots to a report.
func (c *controller) slotFindings(state cluster.State, setup *cluster.Setup) {
	for _, name := range c.s.slots {
		if !c.leader.ready { // a replica's permanent slots have no consumer
			setup.Notes = others(setup.Notes, fmt.Sprintf(unusedSlot, name))
		}
	}
	if err := c.leader.slotFailure; err != nil {
		setup.Rejected = append(setup.Rejected, logfile.LastLine(err.Error()))
	}
	for _, n := range without(c.leader.slotted, state.On(c.s.resource)) {
		if isReachable(state, n) {
			setup.Notes = append(setup.Notes, "the database does not run on "+n+", whose replication slot retains WAL up to wal_keep")
		}
	}
}
