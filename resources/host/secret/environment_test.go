package secret

import (
	"slices"
	"testing"
)

var environmentFiles = map[string][]Variable{
	"A=1\r\nB=2\r\n":                       {{"A", "1"}, {"B", "2"}},
	"# it's A=0\n;B=1\n\ntext\nexport A=1": {{"A", "1"}},
	" A = two  words \t\nB=\nC=3":          {{"A", "two  words"}, {"B", ""}, {"C", "3"}},
	"A=it's#$x\nB=2":                       {{"A", "it's#$x"}, {"B", "2"}},
	`A=--name="a b"`:                       {{"A", "--name=a b"}},
	"# text\nA=pa'$s'\r\n":                 {{"A", "pa$s"}},
	"\"A=a b\"\nB=2 'C=c d'":               {{"A", "a b"}, {"B", "2"}, {"C", "c d"}},
	"Db:Key=1\nB=2 c[0]=3 #D=4":            {{"Db:Key", "1"}, {"B", "2"}, {"c[0]", "3"}, {"#D", "4"}},
	"A=1 \\\n B=2":                         {{"A", "1"}, {"B", "2"}},
	"A=a\\\\b\\\nc\\ ":                     {{"A", `a\bc `}},
	"A='a\\b\nB=c'\r\n":                    {{"A", "a\\b\nB=c"}},
	`A="a\b\"\$"`:                          {{"A", `a\b"$`}},
	`A=1 B="two words" C='it'\''s'`:        {{"A", "1"}, {"B", "two words"}, {"C", "it's"}},
	"A=-Xmx1g -Dx=y":                       {{"A", "-Xmx1g -Dx=y"}},
	"password":                             nil,
	"A=1\nB='open":                         nil,
}

func TestVariables(t *testing.T) {
	for file, want := range environmentFiles {
		if got, valid := Variables(file); valid != (want != nil) || valid && !slices.Equal(got, want) {
			t.Errorf("%q: got %q, valid: %t", file, got, valid)
		}
	}
}

// A remembered secret is converted again, and its variables are masked after the conversion.
func FuzzVariables(f *testing.F) {
	for file := range environmentFiles {
		f.Add(file)
	}
	f.Fuzz(func(t *testing.T, file string) {
		want, _ := Variables(file)
		if got, _ := Variables(asWords(file)); !slices.Equal(got, want) {
			t.Errorf("got %q, want %q", got, want)
		}
	})
}
