//go:build linux

package reverse

import (
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/kzfast/kzfast/e2e/harness"
	"github.com/kzfast/kzfast/e2e/harness/backend"
	"github.com/kzfast/kzfast/e2e/harness/perimeter"
	"github.com/kzfast/kzfast/internal/testutil/integrity"
)

// Back ends inside are told the address of each client, also where clients take turns at one loop of an outer
// http.proxy, and where a proxy in front of the outer gateway names them.
func TestReverseClientAddresses(t *testing.T) {
	t.Parallel()
	g := perimeter.NewGatehouse(t)
	web := g.WebServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { fmt.Fprint(w, r.Header.Get("Forwarded")) }))
	heads := harness.NewServer(t, g.Behind, func(c net.Conn) {
		var head [28]byte // of the PROXY protocol for IPv4
		if _, err := io.ReadFull(c, head[:]); err == nil {
			fmt.Fprint(c, net.IP(head[16:20]))
		}
	})
	trusted := harness.Options("kz:trusted.proxies", g.Network+".210")
	g.Up(g.Outer, perimeter.LoopsOf(1)+g.Outside("http.proxy", "http://{ip}:{port}/app/", "http://office/app/", trusted)+g.Outside("proxy", "ws://{ip}:{port}/chat", "ws://office/chat", trusted))
	g.Up(g.Inner, perimeter.LoopsOf(2)+g.Inside("http.proxy", "http://office/app/", web, harness.Props("use-forwarded", "inject"))+
		g.Inside("proxy", "ws://office/chat", "tcp://"+heads.Addr, perimeter.ConnectOptions("kz:proxy.protocol", "enabled")))
	clients := map[int]string{1: g.Network + ".201", 2: g.Network + ".202", 10: "192.0.2.7"}
	for _, n := range []int{1, 2, 10, 1, 2, 10} {
		r := newReader(t, "http://"+g.Outer.Addr())
		r.DialContext = func(_ context.Context, _, addr string) (net.Conn, error) { return harness.From(g.Network, n)(addr) }
		r.wants(r.begin("GET", "/app/", nil, "X-Forwarded-For", "192.0.2.7"), 200, []byte("for="+clients[n]+`;by=unknown;proto=http;host="office:80"`))

		c, _, err := harness.Knock(harness.From(g.Network, n), g.Outer.Addr(), "ws://"+g.Outer.Addr()+"/chat", "X-Forwarded-For: 192.0.2.7")
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { c.Close() })
		if got, err := c.Next(); string(got) != clients[n] {
			t.Errorf("the PROXY protocol names %q, %v; want %s", got, err, clients[n])
		}
	}
	g.ReloadUnnoticed(g.Inner)
	sessions := g.Inner.Command("sessions")
	for _, client := range clients {
		if strings.Count(sessions, client+":") != 2 {
			t.Errorf("want two sessions of %s:\n%s", client, sessions)
		}
	}
}

// Of several names, one without an inner gateway gets no clients.
func TestReverseSeveralNames(t *testing.T) {
	t.Parallel()
	g := perimeter.NewGatehouse(t)
	g.Open(harness.Svc("chat", "proxy", "ws", "/chat", harness.Elements("connect", "ws://closed/", "connect", "ws://office/"), perimeter.ConnectOptions("kz:reverse", g.Place)), g.Inside("echo", "ws://office/", ""))
	for i := range 6 {
		began := time.Now()
		if err := g.Outer.Connect(t, "/chat").Echo("hello"); err != nil || time.Since(began) > perimeter.ServedSoon {
			t.Errorf("client %d, after %v: %v", i, time.Since(began), err)
		}
	}
}

// With kz:handover on both sides clients stay when the back end restarts, which goes on where it has stopped, and when
// their inner gateway leaves.
func TestReverseHandover(t *testing.T) {
	t.Parallel()
	d := perimeter.NewDMZ(t, 1, 2)
	g := &perimeter.Gatehouse{DMZ: d, Outer: d.Members[0], Place: "ws://" + d.MeetAddr(d.Members[0]) + "/tunnel"}
	backs := backend.NewCounters(d.Rig, 1)
	d.Up(g.Outer, perimeter.LoopsOf(2)+g.Outside("proxy", "ws://{ip}:{port}/count", "ws://office/count", harness.Props("kz:handover", "any-end")))
	inner := harness.Elements("kz:gateway", harness.Elements("kz:drain.timeout", "1s")) + g.Inside("proxy", "ws://office/count", "ws://"+backs.Addrs[0]+"/", harness.Props("kz:handover", "resume"))
	d.Up(d.Inner[0], inner)
	h := &backend.Handover{Proxy: g.Outer, Backs: backs, Askers: backend.NewAskers(t, g.Outer.Addr(), 20, 200*time.Millisecond)}
	all := h.Restart(0, (*backend.Handover).Stop)
	if all.Silence = 0; all != (backend.Noticed{}) {
		t.Errorf("%sthe clients noticed that the back end restarted: %v", integrity.MarkIf(all.Missing+all.Doubled+all.Forgotten > 0), all)
	}

	d.Up(d.Inner[1], inner).WaitFor("name bound", 0, harness.Patience)
	d.Inner[0].Signal(syscall.SIGTERM)
	d.Inner[0].Exit(harness.Patience)
	h.Answered()
	if all = h.Look(); all.Closed+all.Doubled > 0 {
		t.Errorf("%sthe clients noticed that their inner gateway left: %v", integrity.MarkIf(all.Doubled > 0), all)
	}
}
