package process

import (
	"math/rand/v2"
	"slices"
	"testing"

	"paceline/resources"
	"paceline/resources/host/secret"
)

func TestEnvMeansTheSameInASecret(t *testing.T) {
	parts := []string{"A=", " B=", "\nC=", "x", "ä", ":", "=", "$", "x#", " ", "\t", "\n", "'", `"`, `'a b'`, `"D=c d"`, `\\`, `\ `, `\"`, `\n`}
	random := rand.New(rand.NewPCG(1, 1))
	for range 20000 {
		text := ""
		for range 1 + random.IntN(10) {
			text += parts[random.IntN(len(parts))]
		}
		want, err := Variables(text)
		if err != nil {
			continue
		}
		req := resources.Request{Agent: Agent, Params: map[string]string{"env": "secret:cluster:s"}}
		req = secret.Recall(req, map[string]string{"secret:cluster:s": text})
		if got, err := Variables(req.Params["env"]); err != nil || !slices.Equal(got, want) {
			t.Fatalf("%q: got %q (%v), want %q", text, got, err, want)
		}
	}
}
