package command

import (
	"cmp"
	"fmt"
	"strings"
	"time"

	"paceline/agent/api"
	"paceline/ctl/rehearsal"
	"paceline/ctl/render"
	"paceline/resources/extension"
)

var jobRehearseCommand = command{
	path: "job rehearse", short: "test a backup by restoring it on this machine", run: runRehearse,
	long: "Runs the --restore command to fill the empty directory $DIR, starts a server from it in an isolated network, reads all\n" +
		"data, and reports the age of the newest data. The rest of the file system is read-only to both the command and the\n" +
		"server, and the directory is removed afterwards. Fails if any step fails; when run as a job, the cluster reports the\n" +
		"failure as a problem. Does not need the daemon.",
	args: []arg{choiceArg("KIND", rehearsal.Kinds...)},
	flags: []flag{
		textFlag("restore", "", "`COMMAND` for /bin/sh that restores into $DIR"),
		textFlag("dir", "/var/tmp", "`DIRECTORY` with enough free space for the restored data"),
		textFlag("user", "postgres, or mysql", "`USER` that runs the server and the commands"),
		textFlag("newest", "", "`QUERY` that returns the timestamp of the newest data; defaults to the time of the backup"),
		textFlag("database", "", "`NAME` of the database to query"),
		durationFlag("max-age", "", "fail if the newest data is older than this `TIME`, such as 26h"),
		textFlag("check", "", "additional `COMMAND` that must succeed; database clients connect to the test server automatically"),
		boolFlag("network", "let the server use this machine's network, if recovery needs remote files"),
		{name: "writable", kind: flagText,
			usage: "comma-separated `DIRECTORIES` that the restore may also write to, such as a repository that it locks"},
		flagJSON,
	},
	examples: []string{"paceline job rehearse postgres --restore 'pgbackrest --stanza=shop --pg1-path=$DIR restore'"},
}

// rehearsalReply is the result of a successful restore test.
type rehearsalReply struct {
	Schema  int          `json:"schema"`
	Bytes   int64        `json:"bytes"`           // that were restored
	Restore api.Duration `json:"restore"`         // how long that took
	Read    api.Duration `json:"read"`            // how long a server took to start and to read all of it
	Newest  time.Time    `json:"newest,omitzero"` // time of the newest data
	Age     api.Duration `json:"age,omitempty"`   // of it
}

func runRehearse(in *invocation) error {
	restore, dir := in.c.String("restore"), cmp.Or(in.c.String("dir"), "/var/tmp")
	if restore == "" {
		return usagef("paceline job rehearse: --restore is required").
			withHint("pass the command that restores into $DIR, in single quotes")
	}
	oldest := in.c.Duration("max-age")
	r, err := rehearsal.Run(in.ctx, rehearsal.Options{
		Kind: in.arg(0), Restore: restore, Dir: dir, User: in.c.String("user"), Newest: in.c.String("newest"), Database: in.c.String("database"),
		Check: in.c.String("check"), Network: in.c.Bool("network"), Output: in.Err,
		Writable: strings.FieldsFunc(in.c.String("writable"), func(c rune) bool { return c == ',' }),
	})
	if err != nil {
		return failedf("restore test", "%v", err)
	}
	out := rehearsalReply{Schema: api.Schema, Bytes: r.Bytes, Restore: api.Duration(r.Restore), Read: api.Duration(r.Read), Newest: r.Newest}
	text := fmt.Sprintf("restored %s in %v, read in %v", render.Bytes(r.Bytes), extension.Spent(r.Restore), extension.Spent(r.Read))
	if !r.Newest.IsZero() {
		out.Age = api.Duration(time.Since(r.Newest).Round(time.Second))
		text += ", newest data " + render.Moment(r.Newest)
	}
	if oldest > 0 && time.Duration(out.Age) > oldest {
		return failedf("restore test", "the newest data is from %s: %v old, but the limit is %v", render.Moment(r.Newest), time.Duration(out.Age), oldest)
	}
	return in.conclude(out, nil, func() { in.printf("%s\n", text) })
}
