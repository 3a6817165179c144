package gateway

import (
	"context"
	"fmt"
	"net/netip"
	"regexp"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/kzfast/kzfast/internal/admin/api"
	"github.com/kzfast/kzfast/internal/testutil/freeport"
	"github.com/kzfast/kzfast/internal/util/resolver"
)

func (g *Gateway) hasDrainAlarm() bool {
	return slices.ContainsFunc(g.doctor().Troubles(time.Now()), func(t api.Trouble) bool { return t.Name == "back_end_drained" })
}

// mustDrain drains a backend while the service has another one, which raises no alarm.
func (g *Gateway) mustDrain(t *testing.T, uri string) {
	t.Helper()
	eventually(t, "the drain is accepted", func() bool { return g.steering().DrainBackEnd(uri, "", 0, false) == nil })
	if g.hasDrainAlarm() {
		t.Fatal("a drain beside a working backend raises the alarm")
	}
}

// wantDrainAlarm expects the alarm for a drain, and follows its remedy.
func (g *Gateway) wantDrainAlarm(t *testing.T, uri string) {
	t.Helper()
	found := g.wantTrouble(t, "back_end_drained", "service wire", uri+", which an operator has drained", "rejected")
	command := regexp.MustCompile("'kzfast undrain --backend (.+)'").FindStringSubmatch(found.Remedy)
	if found.Severity != api.Critical || command == nil {
		t.Fatalf("got %+v, want a critical alarm with a command", found)
	}
	if _, err := g.steering().UndrainBackEnd(command[1], ""); err != nil || g.hasDrainAlarm() {
		t.Errorf("the remedy does not clear the alarm: %v", err)
	}
}

func TestAlarmNamesTheDrainOfTheLastBackend(t *testing.T) {
	t.Parallel()
	for _, fate := range []string{"removed", "down", "drained"} {
		t.Run(fate, func(t *testing.T) {
			t.Parallel()
			at, one, two := localAddr(t), localAddr(t), localAddr(t)
			echoServer(t, one)
			closeTwo := echoServer(t, two)
			config := func(more string) string {
				return serviceXML("wire", "proxy", "tcp://"+at, "<connect>tcp://"+one+"</connect>"+more)
			}
			g := startReloading(t, config("<connect>tcp://"+two+"</connect>"))
			g.mustDrain(t, "tcp://"+one)
			switch fate {
			case "removed":
				g.reload(config(""))
			case "down":
				closeTwo()
				visit(t, at)
			case "drained":
				if err := g.steering().DrainBackEnd("tcp://"+two, "", 0, true); err != nil {
					t.Fatal(err)
				}
				g.wantDrainAlarm(t, "tcp://"+one+", tcp://"+two)
				return
			}
			g.wantDrainAlarm(t, "tcp://"+one)
		})
	}
}

func TestAlarmNamesTheDrainOfTheLastAddressInDNS(t *testing.T) {
	t.Parallel()
	const other = "127.0.0.2"
	freeport.NeedLoopback(t, other)
	port := freeport.New(t)
	echoServer(t, hostPort("127.0.0.1", port))
	echoServer(t, hostPort(other, port))
	var removed atomic.Bool
	names := &resolver.Resolver{System: func(context.Context, string, string) ([]netip.Addr, error) {
		addrs := []netip.Addr{netip.MustParseAddr("127.0.0.1"), netip.MustParseAddr(other)}
		if removed.Load() {
			return addrs[:1], nil
		}
		return addrs, nil
	}}
	g := startReloadingWith(t, serviceXML("wire", "proxy", "tcp://"+localAddr(t), fmt.Sprintf("<connect>tcp://app.test:%d</connect>", port)), Options{Resolver: names})
	uri := "tcp://" + hostPort("127.0.0.1", port)
	g.mustDrain(t, uri)
	removed.Store(true)
	eventually(t, "the alarm is raised", func() bool { g.steering().Discover(uri, ""); return g.hasDrainAlarm() })
	g.wantDrainAlarm(t, uri)
}
