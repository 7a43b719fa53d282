package executor

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"paceline/resources"
	"paceline/resources/agents/process"
	"paceline/resources/host/output"
)

// A service prints every password that it has ever had, and fails. The password is given in another way, and to another daemon, each time.
func TestEveryGivenSecretIsMasked(t *testing.T) {
	dir := t.TempDir()
	file := filepath.Join(dir, "env")
	t.Setenv("CREDENTIALS_DIRECTORY", dir)
	for i, c := range []struct{ env, value string }{
		{"secret:file:" + file, "# comment\r\nKEY=planted one\r\nB=2\r\n"},
		{"secret:file:" + file, "KEY='planted one, planted two'"},
		{"secret:credential:env", `A=1 KEY="planted\"three"`},
		{"secret:cluster:env", `export KEY=planted\\four`},
		{"DB_PASSWORD=planted-five", ""},
	} {
		if err := os.WriteFile(file, []byte(c.value), 0o600); err != nil {
			t.Fatal(err)
		}
		cfg := config(dir, newAgents())
		cfg.Boot = c.env + c.value // so that the journal has nothing to recover
		cfg.Given, cfg.Registry = filepath.Join(dir, "given"), &resources.Registry{}
		cfg.Secrets = func(string) (string, error) { return c.value, nil }
		cfg.Registry.Register(process.Agent, process.New(process.Config{RunDir: t.TempDir()}))
		e := start(t, cfg)
		co := dial(t, e, hello(1))
		x := recurring("db", 0)
		x.Operation, x.Agent.Provider, x.Agent.Type = resources.Start, process.Agent.Provider, process.Agent.Type
		x.Params = map[string]string{
			"command": "/bin/sh", "args": `-c 'printf "<%s>" "$KEY$DB_PASSWORD" >>all; cat all; exit 1'`, "env": c.env, "directory": dir,
			"log_file": filepath.Join(dir, "log"), "ready_file": filepath.Join(dir, "ready"),
		}
		if r, want := co.do(x), strings.Repeat("<***>", i+1); r.Output != want || !strings.HasSuffix(r.ExitReason, want) {
			t.Errorf("%s: reason %q, output %q", c.env, r.ExitReason, r.Output)
		}
		co.s.Close()
		t.Log("session ended:", <-co.served)
		stopExecutor(t, e)
	}
}

// A service that fails prints a password that another resource was given, such as the one that writes its configuration file.
func TestSecretsOfOtherResourcesAreMasked(t *testing.T) {
	const planted = "planted-value"
	for _, given := range []resources.Request{
		{Params: map[string]string{"content": planted}, Secret: []string{"content"}},
		{Params: map[string]string{"content": "[client]\nuser=app\npassword = \"" + planted + "\"\n"}, Secret: []string{"content"}},
		{Params: map[string]string{"content": "A=1\nSTRIPE_KEY=" + planted + "\n"}, Secret: []string{"content"}},
		{Params: map[string]string{"content": "db:5432:*:app:" + planted + "\n"}, Secret: []string{"content"}},
		{Params: map[string]string{"content": "db:\n  pw: '" + planted + "'\n"}, Secret: []string{"content"}},
		{Params: map[string]string{"content": "{\n  \"pw\": \"" + planted + "\",\n}"}, Secret: []string{"content"}},
		{Params: map[string]string{"env": "A=1 DB_PASSWORD=" + planted}},
		{Params: map[string]string{"command": "env DB_PASSWORD=" + planted + " /bin/backup"}},
		{Params: map[string]string{"args": "--password " + planted}},
		{Params: map[string]string{"url": "https://backup:" + planted + "@store/"}},
	} {
		e := &Executor{}
		e.loadGiven()
		given.Resource = "other"
		e.noteSecrets(given)
		got := e.mask(resources.Result{Reason: "last output: backup/" + planted, Output: "backup/" + planted + "\n"})
		if got.Reason != "last output: backup/***" || strings.Contains(got.Output, planted) {
			t.Errorf("%v: reason %q, output %q", given.Params, got.Reason, got.Output)
		}
	}
}

// An agent masks its output before the node does. It must not break up another resource's secret that contains one of its own.
func TestOverlappingSecretsAreMaskedInOnePass(t *testing.T) {
	e := &Executor{cfg: Config{Secrets: func(name string) (string, error) { return "DB=" + name, nil }}}
	e.loadGiven()
	e.noteSecrets(resources.Request{Resource: "file", Params: map[string]string{"content": "shop-planted"}, Secret: []string{"content"}})
	full, _, _ := e.reveal(&job{}, nil, resources.Request{Resource: "app", Params: map[string]string{"env": "secret:cluster:shop"}}, nil)
	if got := output.Hider(output.Secrets(full))("shop: shop-planted"); got != "***: ***" {
		t.Errorf("got %q", got)
	}
	full.Params["user"], full.Secret = "shop", []string{"user"}
	if got := full.HideIn(resources.Result{Reason: "shop: shop-planted"}); got.Reason != "***: ***" {
		t.Errorf("an agent's reason is %q", got.Reason)
	}
}
