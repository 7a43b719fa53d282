package executor

import (
	"math/rand/v2"
	"net/url"
	"os/exec"
	"regexp"
	"strings"
	"testing"

	"paceline/agent/cib"
	"paceline/resources/host/output"
)

func quoteOne(character string) string {
	if character == "'" || character == " " {
		return `\` + character
	}
	return "'" + character + "'"
}

// A command spells a password in one way, and its program receives it in another. The real shell says in which.
func TestAPasswordInACommandIsMaskedAsItsProgramGetsIt(t *testing.T) {
	const letters, show = `ZQ;&|)<,$'" @/+`, `printenv PGPASSWORD`
	r := rand.New(rand.NewPCG(1, 3))
	of := func(choices ...string) string { return choices[r.IntN(len(choices))] }
	for range 300 {
		value := "ZQ"
		for range 2 + r.IntN(4) {
			value += of("ZQ", "ZQ", string(letters[r.IntN(len(letters))]))
		}
		value += "ZQ"
		word := of(
			regexp.MustCompile(`\W`).ReplaceAllString(value, `\$0`), `"`+regexp.MustCompile(`["$]`).ReplaceAllString(value, `\$0`)+`"`,
			"'"+strings.ReplaceAll(value, "'", of(`'\''`, `'"'"'`))+"'", regexp.MustCompile(`\W`).ReplaceAllStringFunc(value, quoteOne),
		)
		command := strings.Replace(of("% "+show, "export %; "+show, "export %&&"+show, "export %||exit;"+show, "export %>/dev/null;"+show), "%", "PGPASSWORD="+word, 1)
		if got, err := exec.Command("sh", "-c", command).Output(); err != nil || string(got) != value+"\n" {
			t.Fatalf("%s printed %q: %v", command, got, err)
		}
		inURL := strings.Replace(of("db://app:%@host/shop", "db://host/shop?password=%&ssl=1", "Token=other;Password=%;Database=shop", "-o password=%,ro", "$(mysql -p%)"), "%", url.QueryEscape(value), 1)
		texts := []string{command, inURL, of("dump", "dump --gzip", "dump --a --b", "dump --user x") + of(" --password ", " --password=") + word + of("", " --gzip", "|gzip")}
		if !strings.Contains(value, "'") {
			texts = append(texts, "db://app:'"+value+"'@host", of("env", "export", "run -e")+" 'PGPASSWORD="+value+"' dump")
		}
		if !strings.ContainsAny(value, `'" @`) {
			texts = append(texts, "db://app:"+value+"@host/shop")
		}
		for _, text := range texts {
			if got := output.Hider(cib.Credentials("command", text))("login with " + value + " failed"); strings.Contains(got+cib.MaskText(text), "ZQ") {
				t.Fatalf("%s becomes %s, and its output %q", text, cib.MaskText(text), got)
			}
		}
	}
}
