package alerts

import (
	"context"
	"errors"
	"fmt"
	"net/url"
	"os"
	"os/exec"
	"os/user"
	"path/filepath"
	"strings"
	"sync/atomic"
	"syscall"
	"time"

	"paceline/agent/cib"
	"paceline/agent/sys/lists"
	"paceline/resources"
	"paceline/resources/host/account"
	"paceline/resources/host/bounded"
	"paceline/resources/host/output"
)

// agentUser runs the alert agents, as documented by Pacemaker.
const agentUser = "hacluster"

// searchPath is where alert agents find programs.
const searchPath = "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin"

// dispatcher delivers by alert agent, mail or webhook.
type dispatcher struct {
	c        Config
	sequence atomic.Int64
}

func (w *dispatcher) deliver(ctx context.Context, to Receiver, events []Event, lost int) (final bool, err error) {
	// A secret is read for each delivery, like that of a resource for each of its operations.
	req, err := w.c.Secrets.Resolve(resources.Request{Params: to.Params})
	if err != nil {
		return to.IsAgent(), err
	}
	to.Params, req.Earlier = req.Params, cib.CredentialsIn(req.Params)
	ctx, to.secrets = output.WithGiven(ctx, w.c.Given), output.Secrets(req)
	defer func() { err = output.HideError(ctx, err, to.secrets...) }() // programs and servers may repeat a credential
	if to.Path == cib.AlertWebhook {
		if req, err = w.c.Secrets.Resolve(resources.Request{Params: map[string]string{"to": to.Recipient}}); err != nil {
			return false, err
		}
		to.Recipient = req.Params["to"]
	}
	if u, err := url.Parse(to.Recipient); err == nil && u.Host != "" { // all but its scheme and host is a credential
		password, _ := u.User.Password()
		to.secrets = append(to.secrets, u.User.Username(), password, u.RawQuery, u.EscapedPath(), u.Path)
	}
	begin := time.Now()
	switch to.Path {
	case cib.AlertMail:
		err = w.mail(ctx, &to, events, lost)
	case cib.AlertWebhook:
		final, err = w.webhook(ctx, &to, events, lost)
	default:
		return true, w.run(ctx, &to, events[0])
	}
	if err != nil && ctx.Err() == context.DeadlineExceeded {
		err = fmt.Errorf("no response within %v", time.Since(begin).Round(time.Second))
	}
	return final, err
}

// errorText formats a delivery error for display. It may contain text from agents and servers.
func errorText(err error) string { return short(plain(err.Error()), lineMax) }

// run runs an alert agent for one event. It is not retried: the agent may have notified its recipient before it failed.
func (w *dispatcher) run(ctx context.Context, to *Receiver, e Event) error {
	env, err := environment(to, e, w.c.Version, w.sequence.Add(1))
	if err != nil {
		return err
	}
	if !filepath.IsAbs(to.Path) {
		return fmt.Errorf("invalid alert path %q: expected an absolute program path, %s or %s", to.Path, cib.AlertMail, cib.AlertWebhook)
	}
	cmd := bounded.Command(ctx, to.Path)
	cmd.Dir = "/"
	if w.c.Variables != nil {
		for name, value := range w.c.Variables() { // later entries override these
			cmd.Env = append(cmd.Env, name+"="+value)
		}
	}
	for _, name := range lists.SortedKeys(env) {
		cmd.Env = append(cmd.Env, name+"="+env[name])
	}
	if _, has := env["PATH"]; !has {
		cmd.Env = append(cmd.Env, "PATH="+strings.TrimPrefix(w.c.Tools+":"+searchPath, ":"))
	}
	cmd.Env = append(cmd.Env, "PACELINE_SOCKET="+w.c.Socket)
	if cmd.SysProcAttr.Credential, err = credential(); err != nil {
		return err
	}
	cmd.WaitDelay = time.Second
	tail := &bounded.Tail{Max: outputMax}
	cmd.Stdout, cmd.Stderr = tail, tail
	err = cmd.Run()
	if errors.Is(err, exec.ErrWaitDelay) {
		err = nil // the agent may leave background processes
	}
	switch said := plain(output.Hide(ctx, string(tail.Data), to.secrets...)); { // masked while its cut is at the beginning
	case err == nil:
		return nil
	case ctx.Err() != nil:
		return fmt.Errorf("%s did not exit within %v and was killed", to.Path, to.Timeout)
	case said != "":
		return fmt.Errorf("%s: %w: %s", to.Path, err, said)
	}
	return fmt.Errorf("%s: %w", to.Path, err)
}

// credential returns agentUser's credential; nil if this process is not root.
func credential() (*syscall.Credential, error) {
	if os.Geteuid() != 0 {
		return nil, nil
	}
	u, err := user.Lookup(agentUser)
	if err != nil {
		return nil, fmt.Errorf("alert agents run as user %s, which does not exist on this node: %w (hint: useradd --system --gid haclient %s)", agentUser, err, agentUser)
	}
	cred, err := account.Credential(u)
	if err != nil {
		return nil, fmt.Errorf("user %s: %w", agentUser, err)
	}
	return cred, nil
}
