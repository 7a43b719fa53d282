package postgres

import (
	"context"
	"crypto/sha256"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"paceline/resources/cluster"
)

// observed is one setting of a running server.
type observed struct {
	name    string
	running string // as SHOW prints it
	source  string // of the running value, as in pg_settings
	text    bool   // its type is string
	usual   bool   // the running value is the built-in default
	pending bool   // pg_settings.pending_restart
	builtIn string // pg_settings.boot_val
	file    string // the last value in the configuration files, if inFile
	inFile  bool
	ours    bool // that value is in the generated file
}

// configured is the value that the files ask for.
func (o observed) configured() string {
	if o.inFile {
		return o.file
	}
	return o.builtIn
}

const settingsQuery = `select s.name, current_setting(s.name), s.source, s.vartype = 'string', s.setting is not distinct from s.boot_val, s.pending_restart,
	s.boot_val, f.setting, f.name is not null, f.sourcefile = current_setting('config_file')
	from pg_settings s left join (select distinct on (lower(name)) * from pg_file_settings where sourcefile not like '%` + suspensionSuffix + `'
	order by lower(name), seqno desc) f on lower(f.name) = lower(s.name)
	where f.name is not null or s.pending_restart or s.source in ('configuration file', 'command line') order by 1`

func observe(ctx context.Context, d *db) ([]observed, error) {
	rows, err := d.rows(ctx, settingsQuery)
	var out []observed
	for _, r := range rows {
		out = append(out, observed{r[0], r[1], r[2], r[3] == "t", r[4] == "t", r[5] == "t", r[6], r[7], r[8] == "t", r[9] == "t"})
	}
	return out, err
}

// perNode are settings that differ between nodes by nature. Those in owned do, too.
var perNode = []string{"listen_addresses", "cluster_name", "data_directory", "config_file", "hba_file", "ident_file", "external_pid_file", "transaction_read_only"}

// sameValue compares two spellings of a value.
func sameValue(a, b string) bool {
	normal := func(v string) string {
		switch v = strings.ToLower(v); v {
		case "true", "yes", "1", "1s", "1000ms":
			return "on"
		case "false", "no", "0":
			return "off"
		}
		return v
	}
	return normal(a) == normal(b)
}

// safeCommit reports whether a commit waits until the synchronous replicas have flushed it, with this value of synchronous_commit.
func safeCommit(value string) bool {
	return sameValue(value, "on") || sameValue(value, "remote_apply")
}

func digest(text string) string {
	return fmt.Sprintf("digest %x", sha256.Sum256([]byte(text)))[:len("digest ")+6]
}

// assess finds what is pending, unsafe or overridden. floor has the limits in the control file of a replica; it is nil for a primary.
func assess(all []observed, own []assignment, floor map[string]int) cluster.Setup {
	out := cluster.Setup{Values: map[string]string{}}
	raised, lowered := false, false
	for _, o := range all {
		forced := o.source == "command line"
		switch {
		case slices.ContainsFunc(limits, func(l limit) bool { return l.name == o.name }):
			have, _ := strconv.Atoi(o.running)
			want, err := strconv.Atoi(o.configured())
			if err != nil {
				want = have
			}
			if want < floor[o.name] {
				out.Notes = append(out.Notes, fmt.Sprintf("%s is %d instead of %d: a replica needs at least its primary's value", o.name, have, want))
			}
			if next := max(want, floor[o.name]); next != have {
				out.Restart = append(out.Restart, o.name)
				raised, lowered = raised || next > have, lowered || next < have
			}
			if o.configured() != o.builtIn {
				out.Values[o.name] = o.configured()
			}
			continue
		case slices.Contains(owned, o.name):
			continue
		case forced && o.name == "restore_command":
			out.Notes = append(out.Notes, "restore_command is disabled until the next restart, because it did not respond")
		case forced && o.inFile && !sameValue(o.file, o.running):
			out.Notes = append(out.Notes, fmt.Sprintf("%s is %s instead of %s: the agent needs that for replication and failover", o.name, o.running, o.file))
		case o.pending && !forced:
			out.Restart = append(out.Restart, o.name)
		}
		set := slices.IndexFunc(own, func(a assignment) bool { return a.name == strings.ToLower(o.name) })
		if set >= 0 && o.inFile && !o.ours && !sameValue(o.file, own[set].value) {
			out.Notes = append(out.Notes, fmt.Sprintf("%s from the settings parameter is not in effect; if ALTER SYSTEM overrides it, run ALTER SYSTEM RESET %[1]s", o.name))
		}
		if o.name == "restore_command" { // it may be suspended
			o.running, o.usual = restoreGuard.ReplaceAllString(o.file, ""), o.file == ""
		}
		if o.name == "synchronous_commit" { // the agent's session has its own value
			o.running, o.usual, o.source = o.configured(), sameValue(o.configured(), "on"), "configuration file"
		}
		if o.name == "synchronous_commit" && !safeCommit(o.running) || o.name == "fsync" && o.running == "off" {
			out.Unsafe = append(out.Unsafe, o.name+"="+o.running)
		}
		switch {
		case o.usual, o.source != "configuration file", o.ours && set < 0, slices.Contains(perNode, o.name):
		case o.text:
			out.Values[o.name] = digest(o.running)
		default:
			out.Values[o.name] = o.running
		}
	}
	out.PrimaryFirst = lowered && !raised
	return out
}

// findingsQuery returns a kind and a text for everything else that is examined. It names no value that may hold a password.
const findingsQuery = `select 'commit', split_part(c, '=', 2), concat_ws(' in ', 'role ' || r.rolname, 'database ' || d.datname)
	from pg_db_role_setting left join pg_roles r on r.oid = setrole left join pg_database d on d.oid = setdatabase, unnest(setconfig) c
	where c like 'synchronous\_commit=%'
	union all select 'invalid', 'line ' || line_number || ' of ' || current_setting('hba_file') || ' (see pg_hba_file_rules)', '' from pg_hba_file_rules where error is not null
	union all select 'invalid', 'line ' || sourceline || ' of ' || sourcefile || ' (see pg_file_settings)', '' from pg_file_settings f
	where error is not null and not exists (select from pg_settings s where lower(s.name) = lower(f.name) and s.context = 'postmaster')
	union all select 'hba', string_agg(row(type, database, user_name, address, netmask, auth_method, options)::text, '' order by line_number), '' from pg_hba_file_rules
	union all select 'file', sourcefile, '' from pg_file_settings group by 2
	union all select 'file', current_setting('hba_file'), '' union all select 'file', current_setting('ident_file'), ''
	union all select 'slot', slot_name, '' from pg_replication_slots s where not active and restart_lsn is not null and slot_name not like 'paceline\_%'
	and (slot_type = 'physical' or pg_is_in_recovery()) and to_jsonb(s) ->> 'synced' is distinct from 'true'
	order by 1, 2, 3`

const unusedSlot = "the unused replication slot %s retains WAL; if it is obsolete, run SELECT pg_drop_replication_slot('%[1]s')"

// findingsMax bounds each list of findings: they are replicated to all nodes.
const findingsMax = 8

// examineSettings inspects the running server. It also returns the configuration files that the server uses.
func examineSettings(ctx context.Context, d *db, own []assignment, floor map[string]int) (out cluster.Setup, files []string, err error) {
	all, err := observe(ctx, d)
	if err != nil {
		return out, nil, err
	}
	out = assess(all, own, floor)
	rows, err := d.rows(ctx, findingsQuery)
	for _, r := range rows {
		switch r[0] {
		case "commit":
			if !safeCommit(r[1]) {
				out.Unsafe = append(out.Unsafe, strings.TrimSuffix("synchronous_commit="+r[1]+" for "+r[2], " for "))
			}
		case "invalid":
			out.Rejected = append(out.Rejected, r[1])
		case "hba":
			out.Values["pg_hba.conf"] = digest(r[1])
		case "file":
			files = append(files, r[1])
		case "slot":
			out.Notes = append(out.Notes, fmt.Sprintf(unusedSlot, r[1]))
		}
	}
	for _, list := range []*[]string{&out.Unsafe, &out.Rejected, &out.Notes} {
		*list = (*list)[:min(len(*list), findingsMax)]
	}
	return out, files, err
}
