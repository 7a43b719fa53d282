package resources

import (
	"math/rand/v2"
	"strings"
	"testing"
)

// Secrets are drawn from a few words, so that they contain and overlap each other. None leaves a trace, wherever it is in the text.
func TestHideMasksOverlappingSecrets(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 1))
	words := []string{"shop", "backup", "wiki", "a", `b"c`}
	for range 2000 {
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
		if got := req.Hide(text); got != strings.ReplaceAll(form, "%", "***") {
			t.Fatalf("with the secrets %q, %q becomes %q", req.Earlier, text, got)
		}
	}
}
