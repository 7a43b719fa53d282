package envfile

import (
	"maps"
	"strings"
	"testing"
)

func TestParse(t *testing.T) {
	got := Parse([]byte("# a=1\nb=1\n  export b=\"x y\" \r\nc='$b'\nd=\nnonsense\n1e=2\nf=a=b#c\r\ng=\x00\nh=it's"))
	if want := map[string]string{"b": "x y", "c": "$b", "d": "", "f": "a=b#c", "h": "it's"}; !maps.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func FuzzLine(f *testing.F) {
	for _, value := range []string{"", ` "a" 'b' `, "a\nb=c", "\xff\r", "\x00"} {
		f.Add(value)
	}
	f.Fuzz(func(t *testing.T, value string) {
		if line, ok := Line("name", value); ok == strings.ContainsAny(value, "\n\x00") {
			t.Errorf("%q is read back: %v", line, ok)
		}
	})
}
