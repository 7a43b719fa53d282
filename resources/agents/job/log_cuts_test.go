package job

import (
	"math/rand/v2"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"paceline/resources/host/output"
)

// Wherever the log is cut, in writes of any size, the masker leaves at most three characters of a secret.
func TestACutLogRevealsNoSecret(t *testing.T) {
	const secret = "QRSTUVWXYZQQRRSSTTUU"
	r, remainder, path := rand.New(rand.NewPCG(1, 1)), regexp.MustCompile(`[Q-Z]{4}`), filepath.Join(t.TempDir(), "log")
	for range 4 {
		l, err := openLog(path)
		if err != nil {
			t.Fatal(err)
		}
		for text := []byte(strings.Repeat(strings.Repeat("-", r.IntN(4))+secret+"\n", LogMax/8)); len(text) > 0; {
			n, _ := l.Write(text[:min(len(text), 1+r.IntN(LogMax/3))])
			text = text[n:]
		}
		text, err := os.ReadFile(path)
		if err != nil || l.Close() != nil {
			t.Fatal(err)
		}
		if masked := output.Hider([]string{secret})(string(text)); remainder.MatchString(masked) || !strings.Contains(masked, "bytes omitted") {
			t.Errorf("%q remains of %d bytes", remainder.FindAllString(masked, 5), len(masked))
		}
	}
}

// A run may end at any moment with a power loss, after which nothing can mask its log.
func TestALogNeverStoresASecret(t *testing.T) {
	const secret = "QRSTUVWXYZQQRRSSTTUU"
	r, remainder, path := rand.New(rand.NewPCG(1, 1)), regexp.MustCompile(`[Q-Z]{4}`), filepath.Join(t.TempDir(), "log")
	for range 50 {
		l, err := openLog(path)
		if err != nil {
			t.Fatal(err)
		}
		l.secrets = []string{secret}
		whole, stored := "", []byte(nil)
		for range 10 {
			whole += []string{secret + " ", "text ", "\n"}[r.IntN(3)]
		}
		for text := []byte(whole); len(text) > 0; {
			n, _ := l.Write(text[:min(len(text), 1+r.IntN(8))])
			text = text[n:]
			if stored, err = os.ReadFile(path); err != nil || remainder.Match(stored) {
				t.Fatalf("stored %q, %v", stored, err)
			}
		}
		if want := strings.ReplaceAll(whole, secret, "***"); l.Close() != nil || string(stored) != want {
			t.Errorf("stored %q, want %q", stored, want)
		}
	}
}
