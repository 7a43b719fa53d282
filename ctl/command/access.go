package command

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net"
	"os"
	"path/filepath"
	"strings"
	"time"

	"paceline/agent/api"
	"paceline/agent/sys/encoding"
	"paceline/ctl/render"
)

// peerPort is where members listen if nobody said otherwise.
const peerPort = "7947"

// tokenFileMax bounds what is read of a token's file.
const tokenFileMax = 16 << 10

// remote returns a client of a cluster elsewhere, if the environment names one; else nil.
func (s Streams) remote() *api.Client {
	host, text, file := s.Getenv("PACELINE_HOST"), s.Getenv("PACELINE_TOKEN"), s.Getenv("PACELINE_TOKEN_FILE")
	if host == "" && text == "" && file == "" {
		return nil
	}
	if text == "" {
		var err error
		if text, err = s.tokenFile(file); err != nil {
			return api.NewFailingClient(err)
		}
	}
	if _, _, err := net.SplitHostPort(host); host != "" && err != nil {
		host = net.JoinHostPort(strings.Trim(host, "[]"), peerPort)
	}
	c, err := api.NewRemoteClient(text, host)
	if err != nil {
		return api.NewFailingClient(err)
	}
	return c
}

// tokenFile reads the token of a person; nobody else may read it.
func (s Streams) tokenFile(path string) (string, error) {
	if path == "" {
		dir := cmp.Or(s.Getenv("XDG_CONFIG_HOME"), filepath.Join(s.Getenv("HOME"), ".config"))
		path = filepath.Join(dir, "paceline", "token")
	}
	what := "read the access token in " + path
	f, err := os.Open(path)
	if errors.Is(err, fs.ErrNotExist) {
		return "", api.Errorf(api.CodeUsage, what, "the file does not exist").
			WithHint("create a token on a cluster node with `paceline access token create`, then save it in that file or set PACELINE_TOKEN")
	}
	if err != nil {
		return "", api.Errorf(api.CodeUsage, what, "%v", err)
	}
	defer f.Close()
	info, err := f.Stat()
	if err == nil && info.Mode().Perm()&0o077 != 0 {
		return "", refusedf(what, "file mode %04o lets other users read it", info.Mode().Perm()).
			WithHint("chmod 600 %s; if the token may have leaked, revoke it: paceline access token revoke", path)
	}
	b, err := io.ReadAll(io.LimitReader(f, tokenFileMax))
	if err == nil {
		b, err = encoding.Decode(b)
	}
	if err != nil {
		return "", api.Errorf(api.CodeUsage, what, "%v", err)
	}
	return string(b), nil
}

var accessTokenCommand = command{
	path: "access token", short: "create, list and revoke access tokens for remote use", run: runAccessToken,
	long: "An access token authenticates a user to the cluster over TLS from any machine. It carries the permissions of its roles\n" +
		"or its scope until it expires. `create` prints the token once; the cluster stores only a hash. On the client, save it in\n" +
		"a file with mode 0600 (PACELINE_TOKEN_FILE, default ~/.config/paceline/token), and put --host HOST before the command or\n" +
		"set PACELINE_HOST. A token cannot create other tokens, or add or remove nodes.",
	args: []arg{choiceArg("ACTION", "create", "list", "revoke"), optionalArg("ID")},
	flags: []flag{
		textFlag("user", "", "user `NAME` recorded in the history when the token is used"),
		listFlag("role", "comma-separated `ROLES` from the configuration to grant"),
		textFlag("scope", "", "instead of roles: `read` (everything), write (everything) or metrics (read metrics only)"),
		durationFlag("expires", "8h", "`TIME` until the token expires"),
		flagJSON,
	},
	examples: []string{
		"paceline access token create --user alice --role operator --expires 8h",
		"paceline access token create --user prometheus --scope metrics --expires 720h",
		"paceline access token list",
		"paceline access token revoke 3f9c2a7be1",
	},
}

func runAccessToken(in *invocation) error {
	action, id := in.arg(0), in.arg(1)
	switch {
	case action != "create" && action != "list" && action != "revoke":
		return usagef("paceline access token: unknown action %q: expected create, list or revoke", action)
	case action == "revoke" && id == "":
		return usagef("paceline access token revoke: missing token ID (run `paceline access token list` to find it)")
	case action != "revoke" && id != "":
		return usagef("paceline access token %s does not take an ID", action)
	}
	switch action {
	case "create":
		return in.createAccess()
	case "list":
		r, err := in.api.AccessTokens(in.ctx)
		return in.respond(r, err, func() {
			if len(r.Tokens) == 0 {
				in.printf("no access tokens\n")
			}
			for _, t := range r.Tokens {
				in.printf("%s\n", tokenLine(t))
			}
		})
	}
	r, err := in.api.RevokeAccess(in.ctx, id)
	return in.respond(r, err, func() {
		in.printf("revoked access token %s of user %s\n", r.Tokens[0].ID, r.Tokens[0].User)
	})
}

func (in *invocation) orJSON(v any, err error) error {
	if err != nil {
		return err
	}
	return in.writeJSON(v)
}

func (in *invocation) createAccess() error {
	r := api.AccessRequest{User: in.c.String("user"), Scope: in.c.String("scope"), TTL: api.Duration(in.c.Duration("expires"))}
	for role := range strings.SplitSeq(strings.Join(in.c.StringSlice("role"), ","), ",") {
		if role = strings.TrimSpace(role); role != "" {
			r.Roles = append(r.Roles, role)
		}
	}
	reply, err := in.api.CreateAccess(in.ctx, r)
	return in.respond(reply, err, func() {
		in.printf("%s\n", reply.Text)
		in.notef("%s. The token will not be shown again", tokenLine(reply.Token))
	})
}

// tokenLine describes a token for people.
func tokenLine(t api.AccessToken) string {
	may := "may " + t.Scope + " everything"
	switch t.Scope {
	case "":
		may = "has role " + strings.Join(t.Roles, ", ")
	case "metrics":
		may = "may read metrics only"
	}
	until := "until "
	if t.Expired {
		until = "EXPIRED on "
	}
	return fmt.Sprintf("%s: %s %s, %s%s", t.ID, t.User, may, until, t.Expires.Local().Format(time.DateTime)) + render.Prefixed(", created by ", t.By)
}
