package facts

import (
	"os"
	"regexp"
	"testing"
)

func TestEveryFactOfTheTableIsReserved(t *testing.T) {
	source, err := os.ReadFile("table.go")
	if err != nil {
		t.Fatal(err)
	}
	names := regexp.MustCompile(`"(#[^"]+)"`).FindAllSubmatch(source, -1)
	if len(names) == 0 {
		t.Fatal("table.go names no fact")
	}
	for _, match := range names {
		if name := string(match[1]); Reserved(name) == (name == Unfenced.Name) {
			t.Errorf("%s is reserved: %v", name, Reserved(name))
		}
	}
}
