package failover

import (
	"context"
	"net"
	"net/netip"
	"syscall"
	"testing"
	"time"
)

func TestRefusedAddressIsRedialed(t *testing.T) {
	dials := 0
	d := Dialer{Timeout: time.Minute, Redials: 3, Connect: func(context.Context, netip.AddrPort) (net.Conn, error) {
		dials++
		return nil, syscall.ECONNREFUSED
	}}
	if _, err := d.DialContext(t.Context(), "tcp", "127.0.0.1:80"); err == nil || dials != 4 {
		t.Errorf("%d dials and the error %v, want 4 and a refusal", dials, err)
	}
}
