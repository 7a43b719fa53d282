// Package secret keeps passwords out of configurations: a parameter's value may be a reference, and the node that runs the agent puts
// what it refers to in its place, just before.
//
//	secret:cluster:NAME        the secret NAME that the cluster stores
//	secret:file:/path          the content of that file on the node
//	secret:credential:NAME     the systemd credential NAME of the daemon, else /etc/paceline/credentials/NAME
//
// Guarantees: what a reference refers to is read anew for every operation; a file that others than its owner could read,
// or whose owner is neither root nor the daemon's user, is refused; the value is taken out of everything that an operation says. So a
// secret is never in the CIB, its history, a plan, a digest, a log or a report. A line end at the end of a file is no part of it.
//
// Tested with files of every kind; the executor's tests look for the secret in all that it puts out.
package secret

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"golang.org/x/sys/unix"
	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"

	"paceline/resources"
)

const (
	prefix = "secret:"
	// lengthMax bounds a secret in bytes: keys and certificates fit, what would not fit an environment does not.
	lengthMax = 64 << 10
	// folder is where credentials are that systemd did not bring.
	folder = "/etc/paceline/credentials"
)

// Is says whether a parameter's value is a reference.
func Is(value string) bool { return strings.HasPrefix(value, prefix) }

// File returns the path in a reference to a file; ok is false for any other value.
func File(value string) (path string, ok bool) {
	if path, ok = strings.CutPrefix(value, prefix+"file:"); !ok {
		return "", false
	}
	return path, true
}

// Store returns the value of a secret that the cluster stores. It returns within seconds. A nil Store has none.
type Store func(name string) (string, error)

// Resolve returns the request with what its references refer to in their place, and their names in Secret. Without references it is
// the same request. The error names the parameter and what to do, and no secret.
func (s Store) Resolve(req resources.Request) (resources.Request, error) {
	return s.resolve(req, credentialDirs())
}

// ResolveOrRecall is Resolve, except that a reference that cannot be resolved gets its value in earlier, if that has one. stale is then
// the first such cause.
func (s Store) ResolveOrRecall(req resources.Request, earlier map[string]string) (full resources.Request, stale, err error) {
	full, err = substitute(req, func(reference string) (string, error) {
		value, err := s.read(reference, credentialDirs())
		if last, known := earlier[reference]; err != nil && known {
			stale = cmp.Or(stale, err)
			return last, nil
		}
		return value, err
	})
	return full, stale, err
}

// Recall replaces the references that have a value in values, and leaves the others.
func Recall(req resources.Request, values map[string]string) resources.Request {
	full, _ := substitute(req, func(reference string) (string, error) { return cmp.Or(values[reference], reference), nil })
	return full
}

// Unresolved reports whether an agent was given a reference, because the secret is unavailable.
func Unresolved(req resources.Request, parameter string) bool {
	return Is(req.Params[parameter]) && !req.IsSecret(parameter)
}

var quoted = regexp.MustCompile(`"(\\.|[^"\\])*"`)

// Rejected returns why an agent refuses the secrets in full, if it accepts asked, which has their references. Quotations are removed from
// the error, because they may be part of a secret.
func Rejected(agent resources.Checker, asked, full resources.Request) error {
	plain := full
	plain.Secret = slices.DeleteFunc(slices.Clone(full.Secret), func(name string) bool { return full.Params[name] != asked.Params[name] })
	if len(plain.Secret) == len(full.Secret) {
		return nil
	}
	err := agent.CheckParameters(plain)
	if asked.Secret = full.Secret; err == nil || agent.CheckParameters(asked) != nil {
		return nil
	}
	return errors.New("secret rejected: " + quoted.ReplaceAllString(full.Hide(err.Error()), "***"))
}

func credentialDirs() []string { return []string{os.Getenv("CREDENTIALS_DIRECTORY"), folder} }

func (s Store) resolve(req resources.Request, folders []string) (resources.Request, error) {
	return substitute(req, func(reference string) (string, error) { return s.read(reference, folders) })
}

func substitute(req resources.Request, read func(reference string) (string, error)) (resources.Request, error) {
	var names []string
	for name, value := range req.Params {
		if Is(value) {
			names = append(names, name)
		}
	}
	if len(names) == 0 {
		return req, nil
	}
	slices.Sort(names)
	params := maps.Clone(req.Params)
	for _, name := range names {
		value, err := read(params[name])
		if err != nil {
			return req, fmt.Errorf("parameter %s: %w", name, err)
		}
		if name == "env" && req.Agent.Provider == "paceline" && !Is(value) {
			value = asWords(value)
		}
		params[name] = value
	}
	// A trace of a shell agent has every value that the shell sees.
	for _, name := range []string{"trace_ra", "trace_file"} {
		delete(params, name)
	}
	req.Params, req.Secret = params, names
	return req, nil
}

// read finds what a reference refers to.
func (s Store) read(reference string, folders []string) (string, error) {
	kind, name, err := parse(reference)
	switch {
	case err != nil:
		return "", err
	case kind == "cluster" && s == nil:
		return "", fmt.Errorf("secret %s is available only to the cluster's daemon", name)
	case kind == "cluster":
		return s(name)
	case kind == "file":
		return content(name)
	}
	for _, dir := range folders {
		if dir == "" {
			continue
		}
		value, err := content(filepath.Join(dir, name))
		if !errors.Is(err, fs.ErrNotExist) {
			return value, err
		}
	}
	return "", fmt.Errorf("credential %s is missing on this node: systemd does not pass it (LoadCredential= in the daemon's unit), and it is not in %s", name, folder)
}

// CheckReference returns why no node can resolve a reference.
func CheckReference(reference string) error {
	_, _, err := parse(reference)
	return err
}

func parse(reference string) (kind, name string, err error) {
	kind, name, _ = strings.Cut(strings.TrimPrefix(reference, prefix), ":")
	switch {
	case kind == "cluster", kind == "file" && filepath.IsAbs(name),
		kind == "credential" && name != "" && name != "." && name != ".." && !strings.Contains(name, "/"):
		return kind, name, nil
	}
	return "", "", fmt.Errorf("invalid secret reference %q: use secret:cluster:NAME, secret:file:/path or secret:credential:NAME", reference)
}

func content(path string) (string, error) {
	// Not blocking: a pipe or a device in the file's place must not stop the daemon.
	f, err := os.OpenFile(path, os.O_RDONLY|unix.O_NONBLOCK, 0)
	if errors.Is(err, fs.ErrNotExist) {
		return "", fmt.Errorf("the secret file %s is missing on this node: %w", path, fs.ErrNotExist)
	}
	if err != nil {
		return "", fmt.Errorf("read the secret: %w", err)
	}
	defer f.Close()
	var st unix.Stat_t
	if err := unix.Fstat(int(f.Fd()), &st); err != nil {
		return "", fmt.Errorf("read the secret: stat %s: %w", path, err)
	}
	switch {
	case st.Mode&unix.S_IFMT != unix.S_IFREG:
		return "", fmt.Errorf("secret rejected: %s is not a regular file", path)
	case isReserved(f):
		return "", fmt.Errorf("secret rejected: %s is one of the daemon's own files", path)
	case st.Mode&0o077 != 0:
		return "", fmt.Errorf("secret rejected: %s is readable by users other than its owner (chmod 600 %s)", path, path)
	case st.Uid != 0 && int(st.Uid) != os.Geteuid():
		return "", fmt.Errorf("secret rejected: %s is owned by user %d, not by root (chown root %s)", path, st.Uid, path)
	}
	b, err := io.ReadAll(io.LimitReader(f, lengthMax+1))
	if err != nil {
		return "", fmt.Errorf("read the secret: %w", err)
	}
	if marked, _, err := transform.Bytes(unicode.BOMOverride(transform.Nop), b); err == nil {
		b = marked // an editor's mark, and the encoding that it stands for, are no part of the secret
	}
	value := strings.TrimSuffix(strings.TrimSuffix(string(b), "\n"), "\r")
	if len(b) > lengthMax {
		return "", fmt.Errorf("secret rejected: %s is longer than %d bytes", path, lengthMax)
	}
	if err := Check(value); err != nil {
		return "", fmt.Errorf("secret rejected: %s %w", path, err)
	}
	return value, nil
}

// Check returns why a value cannot be a secret, as a predicate for which the caller supplies the subject.
func Check(value string) error {
	switch {
	case len(value) < resources.SecretMin:
		return fmt.Errorf("has fewer than %d characters, too few to redact it reliably", resources.SecretMin)
	case strings.Contains(value, "\x00"):
		return errors.New("contains a NUL byte, which cannot be passed to an agent")
	}
	return nil
}
