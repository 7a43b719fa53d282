package postgres

import (
	"context"
	"crypto/hmac"
	"crypto/pbkdf2"
	"crypto/sha256"
	"encoding/base64"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"github.com/jackc/pgx/v5/pgconn"

	"paceline/resources/host/clock"
	"paceline/resources/host/watch"
)

const (
	// sqlMax bounds one statement of the agent, and one attempt to connect.
	sqlMax = 5 * time.Second
	// role is the database role that replicas connect as.
	role = "paceline"
)

// db is a connection to a server. Its own writes wait for no replica.
type db struct{ conn *pgconn.PgConn }

func (d *db) close() {
	ctx, cancel := context.WithTimeout(context.Background(), time.Second)
	defer cancel()
	_ = d.conn.Close(ctx)
}

// rows runs statements and returns the rows of the last one, with NULL as "".
func (d *db) rows(ctx context.Context, sql string) ([][]string, error) {
	ctx, cancel := context.WithTimeout(ctx, sqlMax)
	defer cancel()
	results, err := d.conn.Exec(ctx, sql).ReadAll()
	if err != nil {
		return nil, err
	}
	var out [][]string
	if len(results) > 0 {
		for _, row := range results[len(results)-1].Rows {
			line := make([]string, len(row))
			for i, v := range row {
				line[i] = string(v)
			}
			out = append(out, line)
		}
	}
	return out, nil
}

// value is row for a single column.
func (d *db) value(ctx context.Context, sql string) (string, error) {
	row, err := d.row(ctx, 1, sql)
	return strings.Join(row, ""), err
}

func (d *db) inRecovery(ctx context.Context) (bool, error) {
	value, err := d.value(ctx, "select pg_is_in_recovery()")
	return value == "t", err
}

// row is rows for a result of exactly one row with that many columns.
func (d *db) row(ctx context.Context, columns int, sql string) ([]string, error) {
	rows, err := d.rows(ctx, sql)
	if err != nil {
		return nil, err
	}
	if len(rows) != 1 || len(rows[0]) != columns {
		return nil, fmt.Errorf("the server returned %d rows", len(rows))
	}
	return rows[0], nil
}

// set changes server settings, given as name and value pairs, and returns when this connection has applied them.
func (d *db) set(ctx context.Context, pairs ...string) error {
	for i := 0; i < len(pairs); i += 2 {
		if _, err := d.rows(ctx, "alter system set "+pairs[i]+" = "+quote(pairs[i+1])); err != nil {
			return fmt.Errorf("set %s: %w", pairs[i], err)
		}
	}
	return d.reload(ctx, pairs...)
}

// reload reloads the configuration, and returns when this connection has the given values.
func (d *db) reload(ctx context.Context, pairs ...string) error {
	if _, err := d.rows(ctx, "select pg_reload_conf()"); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, sqlMax)
	defer cancel()
	for i := 0; i < len(pairs); {
		value, err := d.value(ctx, "select current_setting("+quote(pairs[i])+")")
		switch {
		case err != nil:
			return fmt.Errorf("set %s: %w", pairs[i], err)
		case value == pairs[i+1]:
			i += 2
			continue
		}
		if !clock.Sleep(ctx, fastPoll/10) {
			return fmt.Errorf("set %s: the server did not apply it: %w", pairs[i], ctx.Err())
		}
	}
	return nil
}

// quote returns a string literal for SQL and postgresql.conf.
func quote(s string) string { return "'" + strings.ReplaceAll(s, "'", "''") + "'" }

// protocol is a kind of connection, as the value of the parameter replication.
type protocol string

const (
	forSQL         protocol = ""
	forReplication protocol = "true"     // accepts the commands of replicas
	forBoth        protocol = "database" // accepts both, and does not count against max_connections
)

// The SQLSTATEs with which a server refuses a connection.
const (
	tooManyConnections = "53300"
	cannotConnectNow   = "57P03" // it starts, recovers or shuts down
)

// sqlState returns the code with which a server answered; "" if the error is not a server's.
func sqlState(err error) string {
	if e, ok := errors.AsType[*pgconn.PgError](err); ok {
		return e.Code
	}
	return ""
}

// connectLocal connects to the local server as its superuser, with peer authentication.
func (s settings) connectLocal(ctx context.Context, kind protocol) (*db, error) {
	ctx, cancel := context.WithTimeout(ctx, sqlMax)
	defer cancel()
	return s.dialLocal(ctx, kind, "session_preload_libraries", "local_preload_libraries") // a wrong name must not lock the agent out
}

// execute runs statements in a session of their own, and logs a warning if one fails. It has a copy of the settings, so it may run beside the controller.
func (s settings) execute(ctx context.Context, log *slog.Logger, warning string, statements ...string) {
	d, err := s.connectLocal(ctx, forSQL)
	if err != nil {
		return
	}
	defer d.close()
	for _, sql := range statements {
		if _, err := d.conn.Exec(ctx, sql).ReadAll(); watch.Failed(ctx, err) {
			log.Warn(warning, "err", err)
			return
		}
	}
}

// dialLocal is connectLocal without a timeout, for a session in which some settings are cleared. Clients that use up max_connections
// do not lock the agent out.
func (s settings) dialLocal(ctx context.Context, kind protocol, cleared ...string) (*db, error) {
	dir, err := socketDir(s.datadir)
	if err != nil {
		return nil, err
	}
	c, err := connConfig(map[string]string{"host": dir, "port": strconv.Itoa(s.port), "user": s.owner, "dbname": "postgres"})
	if err != nil {
		return nil, err
	}
	c.DialFunc = func(context.Context, string, string) (net.Conn, error) {
		return s.dialAsOwner(filepath.Join(dir, ".s.PGSQL."+strconv.Itoa(s.port)))
	}
	c.RuntimeParams["synchronous_commit"], c.ConnectTimeout = "local", 0
	for _, name := range cleared {
		c.RuntimeParams[name] = ""
	}
	d, err := open(ctx, c, kind)
	if kind == forSQL && sqlState(err) == tooManyConnections {
		return open(ctx, c, forBoth)
	}
	return d, err
}

// connectRemote connects to a server on another node as a replica does.
func (s settings) connectRemote(ctx context.Context, host, password string, kind protocol) (*db, error) {
	params := map[string]string{"host": host, "port": strconv.Itoa(s.port), "user": role, "dbname": "postgres", "password": password}
	for _, a := range s.tlsParams() {
		params[a.name] = a.value
	}
	c, err := connConfig(params)
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, sqlMax)
	defer cancel()
	return open(ctx, c, kind)
}

// connConfig builds a connection's configuration from params alone, ignoring the daemon's environment and home directory.
func connConfig(params map[string]string) (*pgconn.Config, error) {
	text := "sslmode=prefer passfile=/dev/null servicefile=/dev/null connect_timeout=2"
	for name, value := range params {
		text += " " + name + "=" + quoteConnValue(value)
	}
	c, err := pgconn.ParseConfig(text)
	if err != nil {
		return nil, errors.New("invalid connection parameters") // the cause may reveal the password
	}
	// The defaults of the server, a database or a role are meant for clients. With their search_path, the agent would run a user's function
	// of the same name as a built-in one, as the superuser.
	c.RuntimeParams = map[string]string{
		"application_name": "paceline", "search_path": "pg_catalog", "standard_conforming_strings": "on", "statement_timeout": "0", "lock_timeout": "0",
		"default_transaction_isolation": "read committed", "default_transaction_read_only": "off",
	}
	return c, nil
}

func open(ctx context.Context, c *pgconn.Config, kind protocol) (*db, error) {
	if kind != forSQL {
		c.RuntimeParams["replication"] = string(kind)
	}
	conn, err := pgconn.ConnectConfig(ctx, c)
	if err != nil {
		return nil, err
	}
	return &db{conn}, nil
}

// socketDir reads the running server's socket directory from postmaster.pid.
func socketDir(datadir string) (string, error) {
	b, err := os.ReadFile(filepath.Join(datadir, "postmaster.pid"))
	if err != nil {
		return "", fmt.Errorf("the server is not running: %w", err)
	}
	lines := strings.Split(string(b), "\n")
	if len(lines) < 5 || lines[4] == "" {
		return "", errors.New("the server has no socket yet")
	}
	if !filepath.IsAbs(lines[4]) { // the server works in the data directory
		return filepath.Join(resolved(datadir), lines[4]), nil
	}
	return lines[4], nil
}

// dialAsOwner connects to a Unix socket as the database user, for peer authentication.
func (s settings) dialAsOwner(path string) (conn net.Conn, err error) {
	err = s.asOwner(func() error { conn, err = net.DialTimeout("unix", path, sqlMax); return err })
	return conn, err
}

// scramVerifier hashes a password as PostgreSQL stores it (SCRAM-SHA-256, RFC 5803), so that no statement or log contains it.
func scramVerifier(password string) (string, error) {
	const rounds = 4096
	sum := sha256.Sum256([]byte(role + password))
	salt := sum[:16] // deterministic, so that verifiers can be compared
	salted, err := pbkdf2.Key(sha256.New, password, salt, rounds, sha256.Size)
	if err != nil {
		return "", err
	}
	mac := func(text string) []byte {
		h := hmac.New(sha256.New, salted)
		h.Write([]byte(text))
		return h.Sum(nil)
	}
	stored := sha256.Sum256(mac("Client Key"))
	b64 := base64.StdEncoding.EncodeToString
	return fmt.Sprintf("SCRAM-SHA-256$%d:%s$%s:%s", rounds, b64(salt), b64(stored[:]), b64(mac("Server Key"))), nil
}

// checkCheckpointed fails until a new primary has completed its first checkpoint.
func checkCheckpointed(ctx context.Context, d *db) error {
	row, err := d.row(ctx, 2, "select timeline_id, substr(pg_walfile_name(pg_current_wal_lsn()), 1, 8) from pg_control_checkpoint()")
	if err != nil {
		return err
	}
	written, err := strconv.ParseUint(row[0], 10, 32)
	is, err1 := strconv.ParseUint(row[1], 16, 32)
	if err := errors.Join(err, err1); err != nil {
		return err
	}
	if written != is {
		return errors.New("the new primary has not completed a checkpoint yet")
	}
	return nil
}
