package links

import (
	"context"
	"net"
	"testing"
)

func TestAMachineWithoutItsAddressesDialsNobody(t *testing.T) {
	for _, c := range []struct {
		own   []string
		dials bool
	}{{[]string{"203.0.113.77"}, false}, {[]string{"203.0.113.77", "127.0.0.1"}, true}, {[]string{"node1"}, true}} {
		dialed := false
		_, err := OnlyWith(c.own, func(context.Context, string) (net.Conn, error) { dialed = true; return nil, nil })(t.Context(), "peer")
		if dialed != c.dials || (err == nil) != c.dials {
			t.Errorf("%v: dialed %v, %v", c.own, dialed, err)
		}
	}
}
