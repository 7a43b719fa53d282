package cib

import (
	"slices"
	"strings"
	"testing"
)

func TestCredentialsAreMasked(t *testing.T) {
	for text, want := range map[string]string{
		"PGPASSWORD=hunter2 pg_dump shop":                         "PGPASSWORD=* pg_dump shop",
		`env MYSQL_PWD='two words' mysqldump`:                     `env MYSQL_PWD='*' mysqldump`,
		`sh -c "RESTIC_PASSWORD=hunter2 restic backup"`:           `sh -c "RESTIC_PASSWORD=* restic backup"`,
		"mysqldump -u root -phunter2 shop":                        "mysqldump -u root -p* shop",
		"tool --password hunter2 --api-key=abc -v":                "tool --password * --api-key=* -v",
		"psql postgres://app:hunter2@db/shop":                     "psql postgres://app:*@db/shop",
		"host=db password=hunter2 user=app":                       "host=db password=* user=app",
		"curl -s -u bot:hunter2 https://example.com/x?token=abc":  "curl -s -u bot:* https://example.com/x?token=*",
		`curl -H "Authorization: Bearer abc" https://example.com`: `curl -H "Authorization: Bearer *" https://example.com`,
		"curl https://hooks.slack.com/services/T0/B0/abc -d x":    "curl https://hooks.slack.com/* -d x",
		"psql --no-password shop -p 5432":                         "psql --no-password shop -p 5432",
		"restic --password-file /etc/restic backup":               "restic --password-file /etc/restic backup",
		"http://127.0.0.1:8080/health":                            "http://127.0.0.1:8080/health",
	} {
		if got := strings.ReplaceAll(MaskValue("command", text), Mask, "*"); got != want {
			t.Errorf("%s is masked as %s, want %s", text, got, want)
		}
	}
	for address, want := range map[string]string{
		"https://bot:pw@chat.example.com:8443/hooks/abc?x=1": "https://*@chat.example.com:8443/*",
		"http://127.0.0.1:8099/":                             "http://127.0.0.1:8099/",
		"ops@example.com":                                    "ops@example.com",
	} {
		if got := strings.ReplaceAll(MaskRecipient(address), Mask, "*"); got != want {
			t.Errorf("%s is masked as %s, want %s", address, got, want)
		}
	}
}

func FuzzMaskText(f *testing.F) {
	f.Add(`a://b:c@d --token "x" password='`)
	f.Fuzz(func(t *testing.T, text string) {
		for _, got := range []string{MaskText(text), MaskRecipient(text)} {
			if got != text && !strings.Contains(got, Mask) {
				t.Errorf("%q became %q", text, got)
			}
		}
	})
}

func TestShellWord(t *testing.T) {
	for text, want := range map[string]string{"web-1": "web-1", "t$(id)": "'t$(id)'", "it's": `'it'\''s'`, "": "''", "#health": "'#health'", "a b": "'a b'"} {
		if got := ShellWord(text); got != want {
			t.Errorf("%q is quoted as %s, want %s", text, got, want)
		}
	}
}

func TestOnlyASeparateWordWithTwoDashesIsAFlag(t *testing.T) {
	for text, want := range map[string]string{
		"PGPASSWORD=--abcd dump": "PGPASSWORD=" + Mask + " dump", "dump --password=--abcd": "dump --password=" + Mask, "dump --password --gzip": "dump --password --gzip",
	} {
		if got := MaskText(text); got != want {
			t.Errorf("%s becomes %s", text, got)
		}
	}
}

func TestSecretsAreWhatIsMasked(t *testing.T) {
	set := func(id, password string) NVSet {
		return NVSet{ID: id, Pairs: []NVPair{{Name: "password", Value: password}}}
	}
	c := &CIB{Configuration: Configuration{
		Resources: []*Resource{{ID: "db", Params: []NVSet{set("", "one"), set("twice", "two"), set("twice", "three")}}},
		Alerts:    []Alert{{Recipients: []AlertRecipient{{Value: "https://example.org/a-very-long-path", Params: []NVSet{set("", "four")}}}}},
	}}
	if got, want := c.Secrets(), []string{"a-very-long-path", "three", "four", "one", "two"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}
