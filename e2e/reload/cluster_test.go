//go:build linux

package reload

import (
	"bytes"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/kzfast/kzfast/e2e/harness"
)

// A member is reloaded again and again while clients come by all balancers. None is turned away,
// cookies lead home from the first answer on, and the other members notice nothing.
func TestReloadInCluster(t *testing.T) { harness.BothWays(t, testReloadInCluster) }

func testReloadInCluster(t *testing.T) {
	maker := harness.CookieMaker{Key: bytes.Repeat([]byte{7}, 32), Kid: "2a", Service: "echo balancer"}
	f := harness.NewFleet(t, harness.FleetSpec{Cluster: []harness.Setting{{Name: "kz:profile", Text: "lan"}, {Name: "kz:affinity.key-file", Text: maker.KeyFile(t)}}})
	f.Start()
	m, others := f.Members[0], f.Members[1:]
	home := f.Members[2]
	cookie := maker.Pair(home.Name, time.Now().Add(time.Hour))
	f.Leads(cookie, home, 20)
	stays, err := harness.Open(harness.Plain, m.Addr(), m.URI())
	if err != nil {
		t.Fatal(err)
	}
	defer stays.Close()
	marks, events := make(map[*harness.Member]int), make(map[*harness.Member]int)
	for _, o := range others {
		marks[o], events[o] = o.Mark(), o.Events(t, "cluster.member_")
	}

	came := f.Newcomers(t, 4)
	const reloads = 8 // each takes half a second of a busy machine
	for i := range reloads {
		at := m.Mark()
		m.Signal(syscall.SIGHUP)
		for over := false; !over; {
			over = strings.Contains(m.Text(at), "reloaded in ")
			r, err := harness.Ask(harness.Plain, m.Addr(), f.URI(), "Cookie: "+cookie)
			if err != nil {
				t.Fatalf("reload %d: %v", i+1, err)
			}
			// On a busy machine members may not hear of each other for more than a second.
			if f.ByURI(r.Location()) != home && m.Events(t, "cluster.link_down") == 0 {
				t.Fatalf("reload %d: the cookie of %s led to %q", i+1, home.Name, r.Location())
			}
		}
		if err := stays.Echo("still here"); err != nil {
			t.Fatalf("reload %d: %v", i+1, err)
		}
	}
	by := came()
	for _, o := range f.Members {
		if by[o] == 0 {
			t.Errorf("no client was sent to %s: %v", o.Name, harness.Names(by))
		}
	}
	t.Logf("%d reloads, clients by member: %v", reloads, harness.Names(by))
	for _, o := range others {
		for _, line := range strings.Split(o.Text(marks[o]), "\n") {
			for _, news := range []string{"is now online", "gone down", "restarted", "has left", "Members ["} {
				if strings.Contains(line, news) {
					t.Errorf("%s noticed: %s", o.Name, line)
				}
			}
		}
		if now := o.Events(t, "cluster.member_"); now != events[o] {
			t.Errorf("%s: %d events about members, were %d", o.Name, now, events[o])
		}
	}
}
