package process

import (
	"encoding/json"
	"math/rand/v2"
	"strings"
	"testing"
	"unicode/utf8"

	"paceline/resources"
	"paceline/resources/host/output"
	"paceline/resources/host/secret"
)

// Whatever an environment file contains, a process gets its bytes unchanged, and each value that it gets is masked.
func TestEveryVariableOfASecretIsMasked(t *testing.T) {
	parts := []string{"A=", " B=", " -Dx=", "\n", "\r\n", " ", "'", "'", `"`, `\`, "export ", "#", ":", "\xfc", "ü", "Planted", "Planted", "Planted"}
	for seed := range uint64(10000) {
		r, file := rand.New(rand.NewPCG(seed, 0)), "A="
		for range r.IntN(10) {
			file += parts[r.IntN(len(parts))]
		}
		req, err := secret.Store(func(string) (string, error) { return file, nil }).Resolve(request("", "env", "secret:cluster:e"))
		if err != nil {
			continue
		}
		var remembered []string // as by the next daemon
		text, _ := json.Marshal(output.Secrets(req))
		if err := json.Unmarshal(text, &remembered); err != nil {
			t.Fatal(err)
		}
		variables, _ := Variables(req.Params["env"])
		for _, v := range variables {
			_, value, _ := strings.Cut(v, "=")
			if strings.Contains(value, string(utf8.RuneError)) {
				t.Fatalf("%q: the process gets %q", file, value)
			}
			for _, printed := range []string{value, value[strings.LastIndexByte(value, ':')+1:], resources.CleanText(value, len(value), false)} {
				if got := output.Hider(remembered)("<" + printed + ">"); strings.Contains(got, "Planted") {
					t.Fatalf("%q: %q is shown as %q", file, value, got)
				}
			}
		}
	}
}
