package login

import (
	"crypto/x509"
	"net/netip"
	"testing"
	"time"

	"github.com/kzfast/kzfast/internal/certs"
	"github.com/kzfast/kzfast/internal/snapshot/formats"
	"github.com/kzfast/kzfast/internal/testutil/testkit"
)

// What members say of a relayed client is believed for its request alone, and nobody else
// can say it.
func TestVouchers(t *testing.T) {
	chain := []*x509.Certificate{testkit.Must(x509.ParseCertificate(testkit.NewIdentity("friend").Cert.Certificate[0]))}
	now, keys := time.Now(), [][]byte{[]byte("0123456789abcdef"), []byte("fedcba9876543210")}
	ours, changed, others := NewVouchers(keys), NewVouchers([][]byte{keys[1], keys[0]}), NewVouchers(keys[1:])
	client := RelayedClient{netip.MustParseAddrPort("192.0.2.1:1234"), chain}
	text := ours.Voucher(client, []byte("key"), now)
	next, later := ours.write(2, client, []byte("key"), now), ours.write(formats.Statement.Reads+1, client, []byte("key"), now)
	for _, c := range []struct {
		name, text, key string
		reader          Vouchers
		at              time.Time
		ok              bool
	}{
		{"in time", text, "key", ours, now, true},
		{"by a clock that is behind", text, "key", ours, now.Add(-time.Minute), true},
		{"while keys change", text, "key", changed, now, true},
		{"of the next release", next, "key", ours, now, true},
		{"of the next release, too late", next, "key", ours, now.Add(2 * voucherAge), false},
		{"of a later release", later, "key", ours, now, false},
		{"other request", text, "kez", ours, now, false},
		{"too late", text, "key", ours, now.Add(2 * voucherAge), false},
		{"other cluster", text, "key", others, now, false},
		{"no key", text, "key", nil, now, false},
		{"cut", text[:len(text)-8], "key", ours, now, false},
		{"none", noVoucher, "key", ours, now, false},
		{"nothing", "", "key", ours, now, false},
	} {
		got, ok := c.reader.read([]byte(c.text), []byte(c.key), c.at)
		if ok != c.ok || ok && (got.Addr != client.Addr || !got.Chain[0].Equal(chain[0])) {
			t.Errorf("%s: read %v, %v", c.name, got, ok)
		}
	}
	client.Chain = nil
	if got, ok := ours.read([]byte(ours.Voucher(client, nil, now)), nil, now); !ok || got.Addr != client.Addr || got.Chain != nil {
		t.Errorf("a client without a certificate becomes %v, %v", got, ok)
	}
	if got := Vouchers(nil).Voucher(client, nil, now); got != noVoucher {
		t.Errorf("a member without a key says %q", got)
	}
}

func TestVoucherCarriesCAWithMappedConstraint(t *testing.T) {
	store := testkit.Must(certs.Open(certs.Options{File: "../../certs/testdata/mapped/trust.pem"}))
	defer store.Close()
	v, now := NewVouchers([][]byte{[]byte("0123456789abcdef")}), time.Now()
	client := RelayedClient{netip.MustParseAddrPort("192.0.2.1:1234"), store.Trusted()}
	for _, text := range []string{v.Voucher(client, nil, now), v.write(2, client, nil, now)} {
		if got, ok := v.read([]byte(text), nil, now); !ok || len(got.Chain) != 1 || !got.Chain[0].Equal(client.Chain[0]) {
			t.Errorf("got %d certificates, %t; want the CA", len(got.Chain), ok)
		}
	}
}
