package alerts

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"paceline/agent/cib"
)

// checkMasking makes a receiver print secrets of any length and with any white space, between two texts that are too long to keep.
func checkMasking(t *testing.T, to Receiver) {
	r, remainder := rand.New(rand.NewPCG(1, 1)), regexp.MustCompile(`[QZ][QZ ]{3}[QZ]`)
	for range 100 {
		secret := "QZ"
		for range 2 + r.IntN(1+r.IntN(300)) {
			secret += []string{"Q", "Z", "Q", "Z", "  ", "\t", "\u00a0", "\x01"}[r.IntN(8)] + "Q"
		}
		to.Params["password"] = cib.SecretReference("chat")
		to.Params["username"], to.Params["after"] = strings.Repeat("-", 1+r.IntN(outputMax)), strings.Repeat("-", r.IntN(outputMax))
		w := &dispatcher{c: Config{Secrets: func(string) (string, error) { return secret, nil }}}
		_, err := w.deliver(t.Context(), to, []Event{{Kind: KindNode, Text: "one"}}, 0)
		if err == nil || !strings.Contains(err.Error(), "--") && !strings.Contains(err.Error(), "***") || remainder.MatchString(err.Error()) {
			t.Fatalf("with the secret %q, the error is %v", secret, err)
		}
	}
}

func TestAWebhookRevealsNoSecret(t *testing.T) {
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		before, password, _ := r.BasicAuth()
		http.Error(w, before+password, http.StatusUnauthorized)
	}))
	defer s.Close()
	checkMasking(t, hook(s.URL, cib.FormatSlack))
}

// Each part of a URL is masked wherever a server repeats it, also if another secret is inside it.
func TestAWebhookRevealsNoPartOfItsURL(t *testing.T) {
	for _, response := range []string{"HTTP/1.1 404 no %s\r\n\r\n", "HTTP/1.1 404 no\r\n\r\n%s", "%s\r\n\r\n"} {
		s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			user, password, _ := r.BasicAuth()
			conn, _, err := http.NewResponseController(w).Hijack()
			if err == nil {
				_, err = fmt.Fprintf(conn, response, strings.Join([]string{user, password, r.URL.Path, r.RequestURI}, ","))
				err = errors.Join(err, conn.Close())
			}
			if err != nil {
				t.Error(err)
			}
		}))
		defer s.Close()
		to := hook(strings.Replace(s.URL, "//", "//QZuser:QZword@", 1)+"/prod/QZ%20path?key=QZkey", cib.FormatSlack)
		w := &dispatcher{c: Config{Given: func() []string { return []string{"prod"} }}}
		if _, err := w.deliver(t.Context(), to, []Event{{Text: "one"}}, 0); err == nil || !strings.Contains(err.Error(), "***") || strings.Contains(err.Error(), "QZ") {
			t.Errorf("for %q, the error is %v", response, err)
		}
	}
}

func TestAWebhookRevealsNoShortPath(t *testing.T) {
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { http.Error(w, "no "+r.URL.Path, http.StatusNotFound) }))
	defer s.Close()
	if _, err := new(dispatcher).deliver(t.Context(), hook(s.URL+"/QZ", cib.FormatSlack), []Event{{Text: "one"}}, 0); err == nil || !strings.HasSuffix(err.Error(), "no "+cib.Mask) {
		t.Errorf("the error is %v", err)
	}
}

func TestAnAlertAgentRevealsNoSecret(t *testing.T) {
	if _, err := credential(); err != nil {
		t.Skip(err)
	}
	dir := t.TempDir()
	path := filepath.Join(dir, "agent")
	if err := errors.Join(os.Chmod(dir, 0o755), os.Chmod(filepath.Dir(dir), 0o755),
		os.WriteFile(path, []byte("#!/bin/sh\nprintf %s \"$username$password$after\"; exit 1\n"), 0o755)); err != nil {
		t.Fatal(err)
	}
	checkMasking(t, Receiver{Path: path, Params: map[string]string{}})
}
