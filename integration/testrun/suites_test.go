package main

import (
	"strings"
	"testing"

	"paceline/integration/testrun/suite"
)

func TestSuiteCommand(t *testing.T) {
	s := suite.Suite{Name: "cuts", Count: 50, Input: "/", Command: `echo "$PACELINE_SUITE $N=$PACELINE_N $SEED=$PACELINE_SEED $WITH=$PACELINE_WITH"`}
	for _, c := range []struct {
		env  map[string]string
		want string
	}{
		{nil, "cuts 50=50 = /=/ -x a b\n"},
		{map[string]string{"N": "3", "SEED": "7", "WITH": "/dev"}, "cuts 3=3 7=7 /dev=/dev -x a b\n"},
		{map[string]string{"N": "3; echo"}, "invalid N=3; echo"},
		{map[string]string{"WITH": "/no such file"}, "/no such file does not exist"},
	} {
		got := ""
		if cmd, err := suiteCommand(t.Context(), s, []string{"-x", "a b"}, func(name string) string { return c.env[name] }); err != nil {
			got = err.Error()
		} else {
			out, _ := cmd.CombinedOutput() // a refusal is in the output
			got = string(out)
		}
		if !strings.HasPrefix(got, c.want) {
			t.Errorf("with %v: got %q, want %q", c.env, got, c.want)
		}
	}
}
