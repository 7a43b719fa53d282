package templates

import (
	"strings"
	"testing"

	"paceline/agent/cib"
	"paceline/ctl/crm"
)

func TestSetAndRemove(t *testing.T) {
	shop, err := service.Render(Values{"unit": "shop", "vip": "10.0.0.5"}, &cib.Configuration{})
	if err != nil {
		t.Fatal(err)
	}
	web, err := farm.Render(Values{"unit": "web", "vip": "10.0.0.6"}, shop.needs.next)
	if err != nil {
		t.Fatal(err)
	}
	c := web.needs.next
	for _, step := range []struct{ name, vip, check, want string }{
		{"shop", "", "http://10.0.0.5/", "group shop shop-ip shop-service shop-check"},
		{"shop", "10.0.0.7", "", "uses the old address"},
		{"shop", "10.0.0.6", "", "web-balancer already has"},
		{"shop", "10.0.0.5/24", "", "ip=10.0.0.5 cidr_netmask=24"},
		{"shop", "10.0.0.7", "tcp://10.0.0.7:80", "kind=tcp"},
		{"shop", "", "10.0.0.7", "expected a URL"},
		{"shop", "", "none", "group shop shop-ip shop-service\n"},
		{"shop-ip", "10.0.0.9", "", "no service"},
		{"web", "10.0.0.8", "", "ip=10.0.0.8"},
		{"web", "", "http://localhost/", "is a group"},
	} {
		var got string
		if next, err := Set(c, step.name, Values{"vip": step.vip, "check": step.check}); err != nil {
			got = err.Error()
		} else {
			c, got = next, crm.Print(next)
		}
		if !strings.Contains(got, step.want) {
			t.Errorf("%+v: got %s", step, got)
		}
	}
	for _, name := range []string{"web", "shop"} {
		if c, err = Remove(c, name); err != nil {
			t.Fatal(err)
		}
		if text := crm.Print(c); strings.Contains(text, name) {
			t.Errorf("left of %s:\n%s", name, text)
		}
	}
}
