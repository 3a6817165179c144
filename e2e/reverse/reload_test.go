//go:build linux

package reverse

import (
	"crypto/tls"
	"syscall"
	"testing"

	"github.com/kzfast/kzfast/e2e/harness"
	"github.com/kzfast/kzfast/e2e/harness/perimeter"
)

// Both ends are reloaded and upgraded under load. No connection ends and no byte is lost, also when the number of event
// loops changes.
//
//ci:slow
func TestReverseReload(t *testing.T) { harness.BothWays(t, testReverseReload) }

func testReverseReload(t *testing.T) {
	for name, version := range map[string]uint16{"plain": 0, "TLSv1.2": tls.VersionTLS12, "TLSv1.3": tls.VersionTLS13} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			d := perimeter.NewDMZ(t, 1, 1)
			outer, inner := d.Members[0], d.Inner[0]
			store, authority := harness.MakeCertificate(t, outer.IP)
			by := perimeter.ByKzReverse("ws://" + d.MeetAddr(outer) + "/tunnel")
			if version != 0 {
				by = perimeter.ByKzReverse("wss://"+d.MeetAddr(outer)+"/tunnel").With("socks.ssl.protocols", name)
			}
			by = by.With("kz:reverse.key", harness.ClusterKey(t))
			xml := map[*harness.Member]string{outer: by.ShopFront() + d.PemStores(store), inner: by.BackRooms(d.Offices[inner]) + d.PemStores("", authority)}
			for _, m := range d.Gateways() {
				m.Install(harness.Kzfast(t))
				d.Up(m, perimeter.LoopsOf(2)+xml[m])
			}
			d.AllJoined()
			if version != 0 {
				c, err := harness.DialerOverTLS(t, authority)(d.MeetAddr(outer))
				if err != nil || c.(*tls.Conn).ConnectionState().Version != version {
					t.Fatalf("the meeting place does not speak %s: %v", name, err)
				}
				c.Close()
			}
			u, idle, p := d.Regulars(4, outer), d.Callers(outer, 4), d.Passers(outer, perimeter.Trickle)

			for _, m := range d.Gateways() {
				for _, loops := range []int{2, 3, 1} {
					d.Configure(m, perimeter.LoopsOf(loops)+xml[m])
					m.Reload()
					u.GoOn(m.Name + " reloaded with " + harness.Itoa(loops) + " loops")
				}
				m.Upgrade(m.Program, harness.Kzfast(t))
				u.GoOn(m.Name + " upgraded")
			}
			from := outer.Mark()
			outer.Signal(syscall.SIGHUP)
			inner.Reload()
			outer.WaitFor("reloaded", from, harness.Patience)
			u.GoOn("both reloaded at once")

			p.EndUnrefused("during reloads")
			u.End()
			for _, c := range idle {
				if err := c.Echo("still here"); err != nil {
					t.Errorf("a client that was silent: %v", err)
				}
			}
		})
	}
}

// A key that a reload removes ends the tunnel that was opened with it, and no other.
func TestReverseKeyIsRemoved(t *testing.T) { harness.BothWays(t, testReverseKeyIsRemoved) }

func testReverseKeyIsRemoved(t *testing.T) {
	d := perimeter.NewDMZ(t, 1, 2)
	outer, stays, goes := d.Members[0], d.Inner[0], d.Inner[1]
	keys := map[*harness.Member]string{stays: keyLine("0a"), goes: keyLine("0b")}
	by := perimeter.ByKzReverse("ws://" + d.MeetAddr(outer) + "/tunnel")
	d.Up(outer, by.With("kz:reverse.key", d.File("outer.keys", keys[goes]+keys[stays])).ShopFront())
	for m, key := range keys {
		d.Up(m, by.With("kz:reverse.key", d.File(m.Name+".key", key)).BackRooms(d.Offices[m]))
	}
	d.AllJoined()
	orphans, u := d.Divided(outer, goes)

	d.File("outer.keys", keys[stays])
	outer.Reload()
	for _, c := range orphans {
		if c.Echo("still here?") == nil {
			t.Error("a client goes on through the tunnel of a key that is gone")
		}
	}
	turnedAway(goes)
	for _, c := range d.Callers(outer, 10) {
		if c.Inner != stays.Name {
			t.Errorf("a new client has reached %s", c.Inner)
		}
	}
	u.GoOn("after the reload")
	u.End()
}
