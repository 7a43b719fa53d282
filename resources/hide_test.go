package resources

import (
	"math/rand/v2"
	"regexp"
	"strings"
	"testing"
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
