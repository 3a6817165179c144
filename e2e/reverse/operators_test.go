//go:build linux

package reverse

import (
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"

	"github.com/chromedp/chromedp"

	"github.com/kzfast/kzfast/e2e/harness"
	"github.com/kzfast/kzfast/e2e/harness/chrome"
	"github.com/kzfast/kzfast/e2e/harness/perimeter"
	"github.com/kzfast/kzfast/internal/admin/api"
)

// watchedDMZ prepares two outer gateways whose operators see the whole cluster, and starts them. Inner gateways connect
// by the crossing.
func watchedDMZ(t *testing.T, inner int) (*perimeter.DMZ, perimeter.Crossing) {
	t.Helper()
	d := perimeter.NewDMZ(t, 2, inner)
	d.Settings = harness.Elements("kz:key-file", harness.ClusterKey(t))
	d.UpCluster(perimeter.ByKzReverse("ws://{ip}:{meet}/meet").With("socks.timeout", "2 seconds").BalancedFront() + perimeter.LoopsOf(2))
	return d, perimeter.ByKzReverse("ws://" + d.MeetAddr(d.Members[0]) + "/meet")
}

//ci:slow
func TestOperatorsSeeTunnels(t *testing.T) {
	t.Parallel()
	d, by := watchedDMZ(t, 1)
	outer, inner := d.Members[0], d.Inner[0]
	const many = 1e9

	// No inner gateway has come.
	outer.WantReady("", http.StatusOK)
	outer.WantReady("?require=tunnels", http.StatusServiceUnavailable)
	if _, err := d.CallOnce(outer); err == nil {
		t.Fatal("a client is served without a tunnel")
	}
	outer.WantSum(1, many, "gateway_tunnel_clients_total", `result="timeout"`)
	outer.WantSum(0, 0, "gateway_tunnel_up")
	outer.WantAlarm(t, "tunnel_missing", "office.invalid:80/chat", "are rejected", ".xml:")
	outer.WantSaid("services", "failing", "has no tunnel", "reverse")
	outer.WantSaid("balancer", "has no tunnel")
	outer.WantSaid("doctor", "no inner gateway has bound it")
	if said, status := outer.Operates("tunnels"); status != 1 {
		t.Errorf("exit status %d without tunnels:\n%s", status, said)
	}

	d.UpInner(by, "")
	inner.WaitFor("offered at ws://"+d.MeetAddr(outer)+"/meet", 0, harness.Patience)
	d.AllJoined()
	outer.WantReady("?require=tunnels", http.StatusOK)
	inner.WantReady("?require=tunnels", http.StatusOK)
	d.Callers(outer, 3)
	for _, m := range []*harness.Member{outer, inner} {
		m.WantSum(3, 3, "gateway_tunnel_clients")
		m.WantSum(2, 2, "gateway_tunnel_up")
		m.WantSum(4, many, "gateway_tunnel_clients_total", `result="served"`)
		m.WantSum(0, many, "gateway_tunnel_reconnects_total")
		harness.Eventually(t, harness.Patience, func() bool {
			var l api.List[api.Tunnel]
			said, status := m.Operates("tunnels", "-o", "json")
			clients := 0
			err := json.Unmarshal([]byte(said), &l)
			for _, v := range l.Items {
				for _, p := range v.Peers {
					clients += p.Clients
				}
			}
			return err == nil && status == 0 && clients == 3
		}, "the peers of %s do not have 3 clients", m.Name)
	}
	outer.WantSum(4, 4, "gateway_tunnels", `state="up"`) // two names, two loops
	outer.WantSum(1e-9, many, "gateway_tunnel_wait_seconds_total")
	outer.WantSum(0, 0, "gateway_tunnel_waiting")
	outer.WantSum(0, 0, "gateway_tunnel_longest_wait_seconds")
	outer.WantSum(0, many, "gateway_tunnel_offers_repeated_total")
	outer.WantSaid("tunnels", "outer-1", "outer-2", "shared")
	inner.WantSaid("tunnels", printedID(outer), printedID(d.Members[1]))

	for _, verb := range []string{"stop", "restart"} {
		if said, status := outer.Operates("services", verb, "meeting place ws://"+d.MeetAddr(outer)+"/meet"); status == 0 || !strings.Contains(said, "drain the inner gateway") {
			t.Errorf("%s of the meeting place: status %d, %s", verb, status, said)
		}
	}

	outer.WantSaid("reload", "reloaded")
	outer.WantSum(4, many, "gateway_tunnel_clients_total", `result="served"`)
	outer.WantSum(1, many, "gateway_tunnel_clients_total", `result="timeout"`)
	outer.WantSum(3, 3, "gateway_tunnel_clients")
	outer.WantNoAlarm(t, "tunnel_missing")
	outer.WantOnlyAlarms("tunnel_missing")
	inner.WantOnlyAlarms()

	// A back end fails behind a tunnel that stands.
	d.Offices[inner].Chat.Stop()
	harness.Eventually(t, harness.Patience, func() bool {
		_, _ = d.CallOnce(outer)
		return slices.ContainsFunc(inner.Alarms(t), func(a harness.Alarm) bool { return a.Name == "back_end_down" })
	}, "the inner gateway has no alarm")
	outer.WantOnlyAlarms("tunnel_missing")
}

// printedID is the id of a member as commands print it.
func printedID(m *harness.Member) string { return strings.TrimPrefix(m.ID(), "tcp://") }

// askToBind asks for a name in the published protocol, and waits for the first reply.
func askToBind(t *testing.T, addr, name string) {
	t.Helper()
	c, _, err := harness.Knock(harness.Plain, addr, "ws://"+addr+"/meet", "Sec-WebSocket-Protocol: socks/5+")
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	_ = c.SetDeadline(harness.Deadline())
	for _, say := range [][]byte{{5, 1, 0}, slices.Concat([]byte{5, 2, 0, 3, byte(len(name))}, []byte(name), []byte{0, 0})} {
		if err = c.Send(harness.OpBinary, say); err == nil {
			_, err = c.Next()
		}
		if err != nil {
			t.Fatal(err)
		}
	}
}

func TestWithChromiumTunnels(t *testing.T) {
	t.Parallel()
	harness.InstalledChromium(t)
	d, by := watchedDMZ(t, 2)
	d.Up(d.Inner[0], by.BackRooms(d.Offices[d.Inner[0]]))
	d.Up(d.Inner[1], by.BackRooms(d.Offices[d.Inner[1]])+by.Inward("pipe://payroll", ""))
	d.AllJoined()
	d.Callers(d.Members[0], 5)
	ctx := chrome.NewBrowser(t) // its time runs from here
	visit := func(m *harness.Member) {
		address, _ := chrome.Link(t, m)
		chrome.Do(t, ctx, "open the page", chromedp.EmulateViewport(1280, 900), chromedp.Navigate(address), chromedp.Click("[data-test=nav-tunnels]"))
	}
	rows := func(table, state string, n int) string {
		return fmt.Sprintf("[...document.querySelectorAll('[data-test=%s] .state')].filter((s) => s.textContent === %q).length === %d", table, state, n)
	}

	visit(d.Inner[1])
	chrome.Until(t, ctx, rows("tunnel-peers", "up", 4)+"&&"+rows("tunnel-names", "refused", 1))

	visit(d.Members[0])
	done := chrome.Listen(t, ctx)
	chrome.Until(t, ctx, rows("tunnel-names", "up", 4)+"&&"+rows("tunnel-peers", "up", 8)+"&&"+rows("tunnel-peers", "refused", 2))
	chrome.KeepPicture(t, ctx)

	askToBind(t, d.MeetAddr(d.Members[0]), chrome.HostileUser+"\x1b[2J")
	chrome.Until(t, ctx, chrome.Shows("[data-test=tunnel-peers]", chrome.HostileUser))
	if n := chrome.CountElements(t, ctx, "main img"); n > 0 {
		t.Errorf("%d elements come from a name", n)
	}
	if said, _ := d.Members[0].Operates("tunnels"); !strings.Contains(said, chrome.HostileUser) || strings.Contains(said, "\x1b") {
		t.Errorf("kzfast tunnels says %q", said)
	}

	chrome.Do(t, ctx, "go to the services", chromedp.Click("[data-test=nav-services]"), chromedp.Click(`[data-test=services] a[href*="meeting"]`))
	chrome.Until(t, ctx, chrome.Shows("main", "Inner gateways connect to"))
	if n := chrome.CountElements(t, ctx, "main :is([data-test=stop], [data-test=restart])"); n > 0 {
		t.Errorf("the meeting place has %d buttons that would be refused", n)
	}
	done()
}
