package command

import (
	"cmp"
	"fmt"
	"io"
	"os"
	"strings"
	"time"

	"golang.org/x/term"

	"paceline/agent/api"
	"paceline/agent/cib"
	"paceline/resources/extension"
)

// secretCommands manage the secrets that the cluster stores.
var secretCommands = []command{
	{
		path: "secret set", short: "store a password or key in the cluster", run: runSecretSet, readsSecret: true,
		long: "The value is read from standard input without its final newline, or from a prompt on a terminal. It is text of 4 to\n" +
			"16384 bytes. The cluster encrypts it with the cluster key, and never shows it. Refer to it in a parameter as\n" +
			"secret:cluster:NAME. A new value applies from each resource's next operation, and restarts nothing.\n" +
			"After the first secret is set, nodes cannot be downgraded to a release without this command.",
		args:     []arg{nameArg},
		examples: []string{"paceline secret set ipmi", "paceline secret set tsig < tsig.key"},
	},
	{
		path: "secret list", short: "list the secrets and what uses them", run: runSecretList, flags: onlyJSON,
		examples: []string{"paceline secret list"},
	},
	{
		path: "secret remove", short: "remove a secret that nothing uses", run: runSecretRemove, args: []arg{nameArg},
		examples: []string{"paceline secret remove ipmi"},
	},
}

func runSecretSet(in *invocation) error {
	name := in.arg(0)
	if err := cib.CheckSecretName(name); err != nil {
		return usagef("paceline secret set: %v", err)
	}
	value, err := readSecret(in, "Value of secret "+name)
	if err != nil {
		return err
	}
	if err := in.api.SetSecret(in.ctx, name, value); err != nil {
		return err
	}
	in.printf("stored secret %s; refer to it as %s\n", name, cib.SecretReference(name))
	return nil
}

func runSecretList(in *invocation) error {
	r, err := in.api.Secrets(in.ctx)
	if err != nil || in.json() {
		return in.orJSON(r, err)
	}
	if len(r.Secrets) == 0 {
		in.printf("no secrets\n")
		return nil
	}
	w := extension.Table(in.Out)
	fmt.Fprintln(w, "NAME\tCHANGED\tBY\tUSED BY")
	for _, s := range r.Secrets {
		fmt.Fprintf(w, "%s\t%s\t%s\t%s\n", s.Name, s.Changed.Local().Format(time.DateTime), s.By, cmp.Or(strings.Join(s.UsedBy, ", "), "-"))
	}
	return w.Flush()
}

func runSecretRemove(in *invocation) error {
	if err := in.api.RemoveSecret(in.ctx, in.arg(0)); err != nil {
		return err
	}
	in.printf("removed secret %s\n", in.arg(0))
	return nil
}

// readSecret reads a new secret from standard input. On a terminal it asks twice, without echo. prompt has no colon.
func readSecret(in *invocation, prompt string) (string, error) {
	value, err := readHidden(in, prompt)
	if _, typed := inputTerminal(in); err != nil || !typed {
		return value, err
	}
	again, err := readHidden(in, "Repeat it")
	if err == nil && again != value {
		return "", usagef("the two entries differ; nothing was changed")
	}
	return value, err
}

// readHidden reads all of standard input without its final newline or, on a terminal, one line without echo.
func readHidden(in *invocation, prompt string) (string, error) {
	if fd, typed := inputTerminal(in); typed {
		return promptHidden(in, fd, prompt)
	}
	b, err := io.ReadAll(io.LimitReader(cmp.Or[io.Reader](in.In, strings.NewReader("")), int64(api.SecretMax+len("\r\n")+1)))
	if err != nil {
		return "", fmt.Errorf("read standard input: %w", err)
	}
	value := strings.TrimPrefix(string(b), "\ufeff")
	value = strings.TrimSuffix(strings.TrimSuffix(value, "\n"), "\r")
	if len(b) > api.SecretMax+len("\r\n") || len(value) > api.SecretMax {
		return "", usagef("standard input is longer than %d bytes, the limit for a secret", api.SecretMax)
	}
	if value == "" {
		return "", usagef("standard input is empty: pipe the secret into this command, or run it on a terminal")
	}
	return value, nil
}

func inputTerminal(in *invocation) (fd int, ok bool) {
	f, ok := in.In.(*os.File)
	if !ok {
		return 0, false
	}
	return int(f.Fd()), term.IsTerminal(int(f.Fd()))
}

// promptMax is the length at which package term stops accepting characters.
const promptMax = 4096

// promptHidden reads in raw mode, so that Ctrl-C is a key and the terminal is always restored.
func promptHidden(in *invocation, fd int, prompt string) (string, error) {
	before, err := term.MakeRaw(fd)
	if err != nil {
		return "", fmt.Errorf("turn off the terminal's echo: %w", err)
	}
	defer func() { _ = term.Restore(fd, before) }() // fails only if the terminal is gone
	value, err := term.NewTerminal(struct {
		io.Reader
		io.Writer
	}{in.In, in.Err}, "").ReadPassword(prompt + ": ")
	if err != nil {
		fmt.Fprint(in.Err, "\r\n")
		return "", usagef("canceled; nothing was changed")
	}
	if len(value) >= promptMax {
		return "", usagef("the entry is too long for a prompt: pass it on standard input")
	}
	return value, nil
}
