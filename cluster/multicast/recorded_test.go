package multicast

import (
	"net/netip"
	"testing"

	"github.com/kzfast/kzfast/internal/testutil/recorded"
)

// Beacons of the latest release are understood.
func TestRecorded(t *testing.T) {
	k := newKey([]byte("0123456789abcdef"), "alpha")
	recorded.Test(t, recorded.Format{Name: "beacon", Write: func() []byte {
		d := datagram{kind: query, instance: 11, seq: 22, addr: netip.MustParseAddrPort("127.0.0.4:5942")}
		return d.encode(&k)
	}, Read: func(b []byte) (any, error) {
		d, err := parse(b, []key{k})
		return map[string]any{"kind": d.kind, "instance": d.instance, "seq": d.seq, "addr": d.addr}, err
	}})
}
