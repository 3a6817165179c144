//go:build linux

package cluster

import (
	"bytes"
	"strings"
	"testing"
	"time"

	"github.com/kzfast/kzfast/e2e/harness"
)

// TestCookieLeadsBackWhileTheMemberLives brings the cookie back to every member's
// balancer, then kills the member it stands for.
func TestCookieLeadsBackWhileTheMemberLives(t *testing.T) {
	t.Parallel()
	f := harness.NewFleet(t, harness.FleetSpec{Balancer: []harness.Setting{{Name: "kz:balancer.affinity", Text: "cookie"}}})
	f.Start()
	door := f.Members[0].Addr()
	r, err := harness.Ask(harness.Plain, door, f.URI())
	if err != nil {
		t.Fatal(err)
	}
	home, cookie := f.ByURI(r.Location()), r.Cookie()
	if home == nil || cookie == "" {
		t.Fatalf("location %q, cookie %q", r.Location(), cookie)
	}
	const tries = 100
	f.Leads(cookie, home, tries)
	if free, _ := f.Visits(60, "other=1"); len(free) != len(f.Members) {
		t.Errorf("without the cookie all led to %v; the test could not fail", harness.Names(free))
	}

	others := f.But(home)
	killed := time.Now()
	home.Kill()
	var wrong int
	for {
		asked := time.Now()
		r, err := harness.Ask(harness.Plain, others[0].Addr(), f.URI(), "Cookie: "+cookie)
		if err != nil {
			t.Fatal(err)
		}
		if m := f.ByURI(r.Location()); m != nil && m != home {
			if r.Cookie() == "" || r.Cookie() == cookie {
				t.Errorf("no new cookie on the way to %s", m.Name)
			}
			cookie, home = r.Cookie(), m
			break
		}
		wrong++
		if asked.Sub(killed) > time.Second {
			t.Fatalf("led to the dead member %v after its end", asked.Sub(killed))
		}
	}
	t.Logf("affinity: %d of %d tries back home; elsewhere %.0f ms after kill -9, %d answers to the dead member before",
		tries, tries, float64(time.Since(killed).Microseconds())/1000, wrong)
	harness.Eventually(t, harness.Patience, func() bool {
		for range 20 {
			r, err := harness.Ask(harness.Plain, others[1].Addr(), f.URI(), "Cookie: "+cookie)
			if err != nil {
				t.Fatal(err)
			}
			if f.ByURI(r.Location()) != home {
				return false
			}
		}
		return true
	}, "the new cookie does not lead to %s", home.Name)
}

// TestCookiesThatDoNotCount shows that forged, expired and foreign cookies
// are as good as none: any member is chosen, and a new cookie is set.
func TestCookiesThatDoNotCount(t *testing.T) {
	t.Parallel()
	maker := harness.CookieMaker{Key: bytes.Repeat([]byte{7}, 32), Kid: "2a", Service: "echo balancer"}
	f := harness.NewFleet(t, harness.FleetSpec{Cluster: []harness.Setting{{Name: "kz:affinity.key-file", Text: maker.KeyFile(t)}}})
	f.Start()
	home := f.Members[1]
	soon, past := time.Now().Add(time.Hour), time.Now().Add(-time.Minute)
	good := maker.Pair(home.Name, soon)

	f.Leads(good, home, 60) // or the cases below would show nothing
	otherKey, otherID, otherService := maker, maker, maker
	otherKey.Key = bytes.Repeat([]byte{8}, 32)
	otherID.Kid = "2b"
	otherService.Service = "chat balancer"
	flipped := []byte(good)
	flipped[len(flipped)-3] ^= 1
	name, value, _ := strings.Cut(good, "=")
	for _, c := range []struct{ name, cookie string }{
		{"mac changed", string(flipped)},
		{"mac missing", good[:len(good)-23]},
		{"member changed, mac kept", strings.Replace(good, maker.Value(home.Name, soon)[14:26], maker.Value(f.Members[0].Name, soon)[14:26], 1)},
		{"expired", maker.Pair(home.Name, past)},
		{"too far ahead", maker.Pair(home.Name, time.Now().Add(48*time.Hour))},
		{"another cluster's key", otherKey.Pair(home.Name, soon)},
		{"unknown key id", otherID.Pair(home.Name, soon)},
		{"another balancer's", otherService.Pair(home.Name, soon)},
		{"another balancer's under our name", name + "=" + otherService.Value(home.Name, soon)},
		{"a member that never was", maker.Pair("member-9", soon)},
		{"another name", "x" + good},
		{"twice as long", good + value},
		{"quoted rubbish", name + `="';--"`},
		{"empty", name + "="},
		{"fifty of them", strings.Repeat(name+"=1.2a.00000000.AAAAAAAAAAAA.AAAAAAAAAAAAAAAAAAAAAA; ", 50) + "a=b"},
	} {
		t.Run(c.name, func(t *testing.T) {
			to, set := f.Visits(48, c.cookie)
			if len(to) < 2 || set != 48 {
				t.Errorf("led to %v with %d new cookies of 48; want several members, and a cookie each time", harness.Names(to), set)
			}
		})
	}
	f.Leads("a=b; "+good+"; c=d", home, 12)
	f.Leads(otherService.Pair(f.Members[0].Name, soon)+"; "+good, home, 12)
}
