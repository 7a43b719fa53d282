package resources

import (
	"encoding/json"
	"fmt"
	"html"
	"math/rand/v2"
	"net/url"
	"regexp"
	"strings"
	"testing"
	"unicode/utf16"
	"unicode/utf8"
)

// Secrets are drawn from a few words, so that they contain and overlap each other. None leaves a trace, wherever it is in the text.
// If a collector that knows only some of them has masked the text before, fewer than SecretMin bytes in a row remain.
func TestHideMasksOverlappingSecrets(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 1))
	remainder := regexp.MustCompile(`[a-z"]{4}`)
	words := []string{"shop", "backup", "wiki", "a", `b"c`}
	for range 20000 {
		var req Request
		for range 1 + r.IntN(5) {
			value := ""
			for len(value) < SecretMin || r.IntN(2) == 0 {
				value += words[r.IntN(len(words))]
			}
			req.Earlier = append(req.Earlier, value)
		}
		form := []string{"%", "%: DENIED", "LOGIN %", "LOGIN % OR %"}[r.IntN(4)]
		text := strings.ReplaceAll(form, "%", req.Earlier[r.IntN(len(req.Earlier))])
		if r.IntN(2) == 0 {
			text = (&Request{Earlier: req.Earlier[:r.IntN(len(req.Earlier))]}).Hide(text)
			if got := req.Hide(text); remainder.MatchString(got) {
				t.Fatalf("with the secrets %q, %q becomes %q", req.Earlier, text, got)
			}
		} else if got := req.Hide(text); got != strings.ReplaceAll(form, "%", "***") {
			t.Fatalf("with the secrets %q, %q becomes %q", req.Earlier, text, got)
		}
	}
}

func TestASecretDoesNotHideAForcedStop(t *testing.T) {
	req := Request{Earlier: []string{"force", "planted"}}
	if got := req.HideIn(Result{Reason: ForcedStop + "planted"}).Reason; got != ForcedStop+"***" {
		t.Errorf("the reason is %q", got)
	}
}

// Programs print a password as their format requires, and a logger may escape that again.
func TestHideMasksEscapedSecrets(t *testing.T) {
	inJSON := func(s string) string {
		text, _ := json.Marshal(s)
		return string(text[1 : len(text)-1])
	}
	asciiJSON := func(s string) (out string) {
		for _, unit := range utf16.Encode([]rune(inJSON(s))) {
			if unit < utf8.RuneSelf {
				out += string(rune(unit))
			} else {
				out += fmt.Sprintf(`\u%04x`, unit)
			}
		}
		return out
	}
	bytesAs := func(format string) func(string) string {
		return func(s string) (out string) {
			for _, b := range []byte(strings.NewReplacer(`\`, `\\`, `'`, `\'`).Replace(s)) {
				if b < utf8.RuneSelf {
					out += string(rune(b))
				} else {
					out += fmt.Sprintf(format, b)
				}
			}
			return out
		}
	}
	letters, r := []rune(`ZQK'"\&<>/ +$@:%üж🔑`), rand.New(rand.NewPCG(1, 2))
	var secrets []string
	for range 2000 {
		value := "ZQ"
		for range 1 + r.IntN(8) {
			value += string(letters[r.IntN(len(letters))])
		}
		secrets = append(secrets, value+"QK")
	}
	for name, escape := range map[string]func(string) string{
		"JSON": inJSON, "ASCII JSON": asciiJSON, "nested JSON": func(s string) string { return inJSON(asciiJSON(s)) },
		"query": url.QueryEscape, "path": url.PathEscape, "XML": html.EscapeString, "octal": bytesAs(`\%03o`), "hex": bytesAs(`\x%02x`),
		"shell trace": strings.NewReplacer(`'`, `'\''`).Replace, "shlex": strings.NewReplacer(`'`, `'"'"'`).Replace,
		"SQL and CSV": strings.NewReplacer(`'`, `''`, `"`, `""`).Replace, "backslashes": strings.NewReplacer(`/`, `\/`, ` `, `\ `, `$`, `\$`).Replace,
	} {
		for _, value := range append(secrets, "пароль", "Z%41&Q<K") {
			text := `login "` + escape(value) + `" is 100%25 wrong`
			if got := (&Request{Earlier: []string{value}}).Hide(text); got != `login "***" is 100%25 wrong` {
				t.Errorf("%s: with the secret %s, %s becomes %s", name, value, text, got)
				break
			}
		}
	}
}

func FuzzHide(f *testing.F) {
	f.Add(`a\u00fcb%2&amp;\777\ud83d`, "aüb%2&")
	f.Fuzz(func(t *testing.T, text, value string) {
		if got := (&Request{Earlier: []string{""}}).Hide(text); got != text {
			t.Errorf("without secrets, %q becomes %q", text, got)
		}
		if got := (&Request{Earlier: []string{value, "planted"}}).Hide(text + "planted"); strings.Contains(got, "planted") {
			t.Errorf("%q is not masked", got)
		}
	})
}

func TestHideMasksASecretWhoseBackslashesWereInterpreted(t *testing.T) {
	for escape, printed := range map[string]string{`\t`: "\t", `\n`: "\n", `\\`: `\`, `\0101`: "A", `\x41`: "A", `\q`: "q", `\c`: ""} {
		req := Request{Earlier: []string{"ZQmX2" + escape + "ZQ8pn"}}
		if got := req.Hide("with ZQmX2" + printed + "ZQ8pn: denied"); strings.Contains(got, "ZQ") {
			t.Errorf("%s: %q", escape, got)
		}
	}
}
