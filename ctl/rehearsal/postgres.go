package rehearsal

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"time"

	"paceline/resources/host/statefile"
)

// postgres starts PostgreSQL as a standalone primary.
type postgres struct{}

// limitLine matches the limits with which the backed-up server ran, as pg_controldata prints them.
var limitLine = regexp.MustCompile(`(?m)^(max_\w+) setting: +(\d+)$`)

// prepare finds the binaries for the data's version and removes standby.signal. It returns the time of the backup's checkpoint.
func (postgres) prepare(r *run) (time.Time, error) {
	version, err := os.ReadFile(filepath.Join(r.data, "PG_VERSION"))
	if err != nil {
		return time.Time{}, errors.New("restore: $DIR is not a PostgreSQL data directory: PG_VERSION is missing")
	}
	v := strings.TrimSpace(string(version))
	for _, dir := range []string{"/usr/lib/postgresql/" + v + "/bin/", "/usr/pgsql-" + v + "/bin/", "/usr/lib/postgresql" + v + "/bin/"} {
		if statefile.Exists(dir + "postgres") {
			r.bin = dir
		}
	}
	if err := r.root.Remove(r.inHome(r.data) + "/standby.signal"); statefile.IsFailure(err) {
		return time.Time{}, err
	}
	if err := r.copyLinkedDirs(); err != nil {
		return time.Time{}, err
	}
	// Distributions that keep the configuration elsewhere leave none in the data.
	config := "listen_addresses = ''\n"
	if own := filepath.Join(r.data, "postgresql.conf"); statefile.Exists(own) {
		config = "include '" + strings.ReplaceAll(own, "'", "''") + "'\n"
	}
	for name, text := range map[string]string{"server.conf": config, "hba.conf": "local all all trust\n", "ident.conf": ""} {
		if err := r.root.WriteFile(name, []byte(text), 0o644); err != nil {
			return time.Time{}, err
		}
	}
	if major, _ := strconv.Atoi(v); major < 15 {
		r.options = append(r.options, "stats_temp_directory="+r.scratch())
	}
	var output strings.Builder
	if err := r.runStep("read the backup's age", &output, r.bin+"pg_controldata", "-D", r.data); err != nil {
		return time.Time{}, err
	}
	for _, m := range limitLine.FindAllStringSubmatch(output.String(), -1) { // the configuration may be missing, or have lower ones
		r.options = append(r.options, strings.ReplaceAll(m[1], "xact", "transaction")+"="+m[2])
	}
	for line := range strings.Lines(output.String()) {
		if text, ok := strings.CutPrefix(line, "Time of latest checkpoint:"); ok {
			if at, err := time.ParseInLocation(time.ANSIC, strings.TrimSpace(text), time.UTC); err == nil {
				return at, nil
			}
		}
	}
	return time.Time{}, nil
}

func (postgres) command(r *run) []string {
	out := []string{r.bin + "postgres", "-D", r.data}
	for _, s := range append([]string{
		"config_file=" + filepath.Join(r.home, "server.conf"), "hba_file=" + filepath.Join(r.home, "hba.conf"),
		"ident_file=" + filepath.Join(r.home, "ident.conf"), "data_directory=" + r.data, "unix_socket_directories=" + r.home,
		"listen_addresses=", "port=5432", "external_pid_file=", "ssl=off", "logging_collector=off", "log_destination=stderr",
		"archive_mode=off", "hot_standby=off", "primary_conninfo=", "primary_slot_name=", "synchronous_standby_names=",
		"recovery_target_action=promote", "max_logical_replication_workers=0", "shared_buffers=128MB", "huge_pages=off",
		"dynamic_shared_memory_type=mmap", "archive_cleanup_command=", "recovery_end_command=", "lc_messages=C",
		"log_error_verbosity=default",
	}, r.options...) {
		out = append(out, "-c", s)
	}
	return out
}

func (postgres) env(r *run) []string {
	return []string{"PGHOST=" + r.home, "PGPORT=5432", "PGUSER=postgres", "PGDATABASE=" + cmp.Or(r.Database, "postgres"), "PGCONNECT_TIMEOUT=10"}
}

func (postgres) pingCommand(r *run) []string {
	return []string{r.bin + "psql", "-XAtqc", "select 1"}
}

func (postgres) newestCommand(r *run) []string {
	query := "pg_last_xact_replay_timestamp()"
	if r.Newest != "" {
		query = fmt.Sprintf("(%s)::timestamptz", strings.TrimRight(strings.TrimSpace(r.Newest), ";"))
	}
	return []string{r.bin + "psql", "-XAtqc", "select floor(extract(epoch from " + query + "))::bigint"}
}

func (postgres) dumpCommand(r *run) []string { return []string{r.bin + "pg_dumpall"} }
