package server

import (
	"testing"

	"paceline/ctl/crm"
)

func TestInstanceNumbersArePartOfTheDefinition(t *testing.T) {
	const unique = "clone c web meta globally-unique=true clone-max="
	for change, want := range map[[2]string]bool{
		{"", unique + "2"}:           true,
		{unique + "2", unique + "1"}: true,
		{unique + "2", ""}:           true,
		{unique + "2", unique + "2"}: false,
		{"", "clone c web"}:          false,
	} {
		old, err := crm.Parse("primitive web ocf:test:svc\n" + change[0])
		if err != nil {
			t.Fatal(err)
		}
		next, err := crm.Parse("primitive web ocf:test:svc\n" + change[1])
		if err != nil {
			t.Fatal(err)
		}
		if got := redefined(old, next)["web"]; got != want {
			t.Errorf("%q: redefined is %t", change, got)
		}
	}
}
