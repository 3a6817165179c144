package gateway

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"strings"
	"testing"

	"github.com/kzfast/kzfast/internal/admin/api"
	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/testutil/freeport"
)

// A check that panics ends neither the member nor the other checks, and operators learn of it.
func TestExaminationPanics(t *testing.T) {
	ip := freeport.Loopback("127.0.0.56")
	uri := fmt.Sprintf("ws://%s:%d/", ip, freeport.New(t))
	g := start(t, echoAt("echo", uri, ""))
	list := g.doctor().examine(t.Context(), []doctorCheck{
		{"broken", "", func(context.Context) []api.Finding { panic("it is broken") }},
		{"well", "all is well", func(context.Context) []api.Finding { return nil }},
	})
	if len(list) != 2 || list[0].Severity != api.Warning || !strings.Contains(list[0].Text, "it is broken") || list[1].Text != "all is well" {
		t.Errorf("got %+v", list)
	}
	if err := session.On(t.Context(), g.traffic.Sessions[0], func() { panic("on a loop") }); err == nil || errors.Is(err, session.ErrStopped) {
		t.Errorf("a panic on a loop gives %v", err)
	}
	events := g.report.Journal.Events(0)
	if last := events[len(events)-1]; last.Kind != "internal.error" || last.Remedy == "" {
		t.Errorf("operators are told %+v", last)
	}
	mustEcho(t, ip, uri)
}

// The doctor compares where the public name leads with the members.
func TestPublicNames(t *testing.T) {
	t.Parallel()
	p := newPair(t, [2]string{"127.0.52.1", "127.0.52.2"}, "")
	for _, tt := range []struct {
		name    string
		answers []string    // of the name server, in turn
		want    [2][]string // what each member finds
	}{
		{"both", []string{"127.0.52.1 127.0.52.2"}, [2][]string{}},
		{"one at a time", []string{"127.0.52.1", "127.0.52.2"}, [2][]string{}},
		{"a load balancer in front", []string{"192.0.2.1"}, [2][]string{}},
		{"the second is missing", []string{"127.0.52.1"}, [2][]string{nil, {"balancer.example.com resolves to 127.0.52.1 but not to member tcp://127.0.52.2"}}},
		{"a stranger", []string{"127.0.52.1 127.0.52.2 192.0.2.1"}, [2][]string{{"also resolves to 192.0.2.1"}, {"also resolves to 192.0.2.1"}}},
	} {
		for i, g := range p.gs {
			asked := 0
			g.dial.Names.System = func(context.Context, string, string) (list []netip.Addr, err error) {
				for _, a := range strings.Fields(tt.answers[asked%len(tt.answers)]) {
					list = append(list, netip.MustParseAddr(a))
				}
				asked++
				return list, nil
			}
			found := g.members.CheckPublicNames(t.Context())
			ok := len(found) == len(tt.want[i])
			for j := range found {
				ok = ok && strings.Contains(found[j].Text, tt.want[i][j]) && found[j].Remedy != ""
			}
			if !ok {
				t.Errorf("%s: member %d finds %+v, want %q", tt.name, i, found, tt.want[i])
			}
		}
	}
}
