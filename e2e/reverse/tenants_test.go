//go:build linux

package reverse

import (
	"bytes"
	"encoding/binary"
	"io"
	"net/netip"
	"testing"

	"github.com/kzfast/kzfast/e2e/harness"
	"github.com/kzfast/kzfast/e2e/harness/perimeter"
)

// A tenancy is how two tenants prove who they are: for each what the outer service says, and what the tenant has.
type tenancy struct {
	outside, inside [2][]string // options
	stores          [2]string   // client certificates
	authorities     []string    // of these
}

// Tenant 101 is known to the outer gateway, and tries to bind the name of tenant 201 beside its own.
func TestReverseTenants(t *testing.T) {
	t.Parallel()
	tenants, ids := [2]string{"tenant101.invalid", "tenant201.invalid"}, [2]string{"a1", "b2"}
	for name, prepare := range map[string]func(d *perimeter.DMZ) tenancy{
		"certificates": func(d *perimeter.DMZ) (y tenancy) {
			for i, tenant := range tenants {
				store, authority := harness.MakeCertificate(d.T, tenant)
				y.stores[i], y.authorities = store, append(y.authorities, authority)
				y.outside[i] = []string{"socks.ssl.verify-client", "required", "kz:reverse.from", tenant}
			}
			return y
		},
		"a key file each": func(d *perimeter.DMZ) (y tenancy) {
			for i, tenant := range tenants {
				y.outside[i] = []string{"kz:reverse.key", d.File(tenant+".key", keyLine("01"))} // an id proves nothing
			}
			y.inside = y.outside
			return y
		},
		"keys of one file": func(d *perimeter.DMZ) (y tenancy) {
			lines := [2]string{keyLine(ids[0]), keyLine(ids[1])}
			for i, tenant := range tenants {
				y.outside[i] = []string{"kz:reverse.key", d.File("all.keys", lines[0]+lines[1]), "kz:reverse.from", "key:" + ids[i]}
				y.inside[i] = []string{"kz:reverse.key", d.File(tenant+".key", lines[i])}
			}
			return y
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			d := perimeter.NewDMZ(t, 1, 2)
			outer, y := d.Members[0], prepare(d)
			store, authority := harness.MakeCertificate(t, outer.IP)
			by := perimeter.BySocks("socks://"+outer.IP, "wss://"+d.MeetAddr(outer)+"/tunnel")
			xml := d.PemStores(store, y.authorities...)
			for i, tenant := range tenants {
				xml += by.With(y.outside[i]...).With("socks.timeout", "2 seconds").Outward("ws://{ip}:{port}/"+tenant, "ws://"+tenant+"/", "")
			}
			d.Up(outer, xml)
			binds := func(i int, names ...string) {
				xml := d.PemStores(y.stores[i], authority)
				for _, tenant := range names {
					xml += by.With(y.inside[i]...).Inward("ws://"+tenant+"/", "ws://"+d.Offices[d.Inner[i]].Chat.Addr+"/")
				}
				d.Up(d.Inner[i], xml).WaitFor("name bound", 0, harness.Patience)
			}
			serves := func(tenant string) string {
				c, err := d.Call(outer.Addr(), "ws://"+outer.Addr()+"/"+tenant)
				if err != nil {
					return "nobody"
				}
				c.Close()
				return c.Inner
			}

			binds(0, tenants[:]...)
			d.Inner[0].WaitFor("name refused", 0, harness.Patience)
			outer.WaitFor("name refused", 0, harness.Patience)
			if got := serves(tenants[1]); got != "nobody" {
				t.Fatalf("%s serves the name of tenant 201", got)
			}
			binds(1, tenants[1])
			for range 6 {
				for i, tenant := range tenants {
					if got := serves(tenant); got != d.Inner[i].Name {
						t.Fatalf("%s serves %s, want %s", got, tenant, d.Inner[i].Name)
					}
				}
			}
		})
	}
}

// A key works both ways: whoever has one wants the other side to prove that it has the same.
func TestReverseKeysDiffer(t *testing.T) {
	t.Parallel()
	for name, keys := range map[string]struct{ outside, inside string }{
		"none outside": {"", keyLine("01")},
		"none inside":  {keyLine("01"), ""},
		"another one":  {keyLine("01"), keyLine("01")},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			d := perimeter.NewDMZ(t, 1, 1)
			outer, inner := d.Members[0], d.Inner[0]
			by := func(m *harness.Member, key string) perimeter.Crossing {
				c := perimeter.ByKzReverse("ws://" + d.MeetAddr(outer) + "/tunnel")
				if key != "" {
					c = c.With("kz:reverse.key", d.File(m.Name+".key", key))
				}
				return c
			}
			d.Up(outer, by(outer, keys.outside).With("socks.timeout", "1 second").ShopFront())
			d.Up(inner, by(inner, keys.inside).BackRooms(d.Offices[inner]))
			turnedAway(inner)
			_, err := d.CallOnce(outer)
			if err == nil || perimeter.StreamEcho(harness.Plain, d.RawAddr(outer), "anybody?") == nil || d.Offices[inner].Visits.Load() > 0 {
				t.Error("a client has reached the office")
			}
		})
	}
}

// A meeting place is no proxy: it answers CONNECT with "command not supported" (RFC 1928 §6).
func TestReversePlaceIsNoProxy(t *testing.T) {
	t.Parallel()
	d := perimeter.NewDMZ(t, 1, 0)
	outer := d.Up(d.Members[0], perimeter.BySocks("socks://{ip}:{meet}", "").ShopFront())
	target := harness.NewServer(t, outer.IP, harness.TCPEcho)
	to := netip.MustParseAddrPort(target.Addr)
	c, err := harness.Plain(d.MeetAddr(outer))
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	_ = c.SetDeadline(harness.Deadline())
	for _, step := range []struct{ say, want []byte }{
		{[]byte{5, 1, 0}, []byte{5, 0}},
		{binary.BigEndian.AppendUint16(append([]byte{5, 1, 0, 1}, to.Addr().AsSlice()...), to.Port()), []byte{5, 7}},
	} {
		_, _ = c.Write(step.say)
		got := make([]byte, len(step.want))
		if _, err := io.ReadFull(c, got); err != nil || !bytes.Equal(got, step.want) {
			t.Fatalf("% x is answered with % x, %v; want % x", step.say, got, err, step.want)
		}
	}
	if _, err := io.Copy(io.Discard, c); err != nil || len(target.Conns) > 0 {
		t.Errorf("the connection ends with %v, and the target has %d", err, len(target.Conns))
	}
}
