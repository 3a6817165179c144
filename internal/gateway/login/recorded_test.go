package login

import (
	"crypto/x509"
	"errors"
	"net/netip"
	"testing"
	"time"

	"github.com/kzfast/kzfast/internal/testutil/recorded"
	"github.com/kzfast/kzfast/internal/testutil/testkit"
)

// Members of the latest release say who a relayed client is.
func TestRecorded(t *testing.T) {
	v, now, request := NewVouchers([][]byte{[]byte("0123456789abcdef")}), time.Unix(1_800_000_000, 0), []byte("request")
	recorded.Test(t, recorded.Format{Name: "relayed-client", Write: func() []byte {
		chain := []*x509.Certificate{testkit.Must(x509.ParseCertificate(testkit.NewIdentity("friend").Cert.Certificate[0]))}
		return []byte(v.Voucher(RelayedClient{netip.MustParseAddrPort("192.0.2.1:1234"), chain}, request, now))
	}, Read: func(b []byte) (any, error) {
		c, ok := v.read(b, request, now)
		if !ok {
			return nil, errors.New("not believed")
		}
		return map[string]any{"addr": c.Addr, "certificate": c.Chain[0].Raw}, nil
	}})
}
