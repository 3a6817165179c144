package clientlimit

import (
	"net/netip"
	"testing"
)

func TestSubscriber(t *testing.T) {
	for _, tt := range []struct{ addr, want string }{
		{"192.0.2.1", "192.0.2.1"},
		{"::ffff:192.0.2.1", "192.0.2.1"},
		{"2001:db8:1:2:3:4:5:6", "2001:db8:1:2::"},
		{"fe80::1%eth0", "fe80::"},
	} {
		if got := Subscriber(netip.MustParseAddr(tt.addr)); got.String() != tt.want {
			t.Errorf("Subscriber(%s) = %s, want %s", tt.addr, got, tt.want)
		}
	}
	if got := Subscriber(netip.Addr{}); got.IsValid() {
		t.Errorf("Subscriber of no address = %s", got)
	}
}
