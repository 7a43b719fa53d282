package postgres

import (
	"context"
	"os"
	"strings"
)

// A replica's name, slot and password file are configured outside its data directory. A backup or snapshot that is started elsewhere
// therefore cannot take its slot, or confirm commits in its name.

// upstreamFile is included by the generated file.
func (r *Runner) upstreamFile(s settings) string { return r.generated(s) + ".upstream" }

// writeUpstream writes s.upstream and s.slot, also if they are empty: another cluster manager may have left its own in postgresql.conf.
func (r *Runner) writeUpstream(s settings) error {
	// The server may still be running with the generated file of an earlier release.
	include := assignment{"include_if_exists", r.upstreamFile(s)}.line()
	if conf, err := os.ReadFile(r.generated(s)); err == nil && !strings.Contains(string(conf), include) {
		if err := s.writeNamed(r.generated(s), append(conf, include...)); err != nil {
			return err
		}
	}
	text := assignment{"primary_conninfo", s.upstream}.line() + assignment{"primary_slot_name", s.slot}.line()
	return s.writeNamed(r.upstreamFile(s), []byte(text))
}

// follow points the running replica at a server.
func (r *Runner) follow(ctx context.Context, s settings, d *db, conninfo, slot string) error {
	s.upstream, s.slot = conninfo, slot
	if err := r.writeUpstream(s); err != nil {
		return err
	}
	pairs := []string{"primary_conninfo", conninfo, "primary_slot_name", slot}
	row, err := d.row(ctx, 2, "select bool_or(sourcefile = "+quote(r.upstreamFile(s))+`), bool_or(sourcefile like '%/postgresql.auto.conf')
		from pg_file_settings where name in ('primary_conninfo', 'primary_slot_name')`)
	if err != nil {
		return err
	}
	if row[0] != "t" { // it was started with another configuration file
		return d.set(ctx, pairs...)
	}
	for i := 0; i < len(pairs) && row[1] == "t"; i += 2 {
		if _, err := d.rows(ctx, "alter system reset "+pairs[i]); err != nil {
			return err
		}
	}
	return d.reload(ctx, pairs...)
}
