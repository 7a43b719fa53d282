package command

import (
	"testing"

	"paceline/ctl/crm"
)

func TestIsColocated(t *testing.T) {
	const members = "primitive fs ocf:test:svc\nprimitive ip ocf:test:svc\nprimitive unit ocf:test:svc\n"
	for text, want := range map[string]bool{
		"order o Mandatory: fs unit": false, "colocation c inf: unit ip": false, "colocation c inf: unit fs": true, "colocation c inf: fs ip unit": true,
	} {
		c, err := crm.Parse(members + text)
		if err != nil {
			t.Fatal(err)
		}
		if isColocated(c, "fs") != want {
			t.Errorf("%s: want %v", text, want)
		}
	}
}
