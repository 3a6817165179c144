package balance

import (
	"testing"

	"github.com/kzfast/kzfast/internal/testutil/recorded"
)

// Adverts and cookies of the latest release are understood.
func TestRecorded(t *testing.T) {
	recorded.Test(t, recorded.Format{Name: "advert", Write: func() []byte {
		a := Advert{
			State: Draining, Name: "member-1", Conns: 15_000, Challenges: []byte("challenges"), Management: []string{"ws://10.0.0.1:8000/snmp"},
			Meetings: []Meeting{{Place: "wss://edge.example.com:443/tunnel", Own: "wss://10.0.0.1:443/tunnel"}},
			Backends: []byte("backends"),
			Entries: []Entry{{
				Balance: echo, Service: "own echo", Type: "echo", Targets: []string{"ws://10.0.0.1:8001/echo"},
				Disabled: []string{"ws://10.0.0.1:8002/echo"}, Plain: true, HasFeed: true, Weight: 7,
			}},
		}
		return a.Append(nil)
	}, Read: func(b []byte) (any, error) { return DecodeAdvert(b) }, Other: map[string]string{}})

	a := vectorAffinity(t)
	recorded.Test(t, recorded.Format{Name: "affinity-cookie", Write: func() []byte {
		return a.appendValue(append([]byte(a.cookieName(true)), '='), vectorTarget(t, a), vectorNow.Unix()+a.ttl)
	}, Read: func(b []byte) (any, error) {
		var c Cookie
		a.Read(&c, b, true, vectorNow)
		return map[string]any{"names its member": vectorTarget(t, a).ids.has(&c.found[0]), "until": c.exp[0]}, nil
	}})
}
