//go:build linux

package smoke

import (
	"fmt"
	"strings"
	"testing"

	"github.com/kzfast/kzfast/e2e/harness"
	"github.com/kzfast/kzfast/e2e/harness/backend"
	"github.com/kzfast/kzfast/e2e/harness/perimeter"
	"github.com/kzfast/kzfast/internal/testutil/vendorclient"
)

// Conversations of every kind run through tunnels, to every kind of back end, while both gateways are reloaded.
func TestReverseConversations(t *testing.T) {
	t.Parallel()
	g := perimeter.NewGatehouse(t)
	o := g.Offices[g.Inner]
	ws, tcp, udp := "ws://"+o.Chat.Addr+"/", "tcp://"+o.Ledger.Addr, "udp://"+backend.UDPEcho(t, g.Behind)
	asked := perimeter.ConnectOptions("kz:connect.request", "client")
	compressed := harness.Options("kz:ws.compression", "enabled", "ws.inactivity.timeout", "50s")
	ways := []struct{ accept, name, back, outside, inside string }{
		{accept: "ws", name: "ws://office/echo", outside: compressed, inside: compressed},
		{accept: "ws", name: "ws://office/ws", back: ws},
		{accept: "ws", name: "ws://office/tcp", back: tcp},
		{accept: "ws", name: "ws://office/amqp", back: tcp},
		{accept: "ws", name: "ws://office/udp", back: udp},
		{accept: "ws", name: "wss://office/secure", back: ws},
		{accept: "ws", name: "wse://office/emulated", back: ws},
		{accept: "ws", name: "ws://office/asked", back: ws, outside: asked, inside: asked},
		{accept: "ws", name: "pipe://deferred", back: tcp, outside: harness.Props("connect.strategy", "deferred")},
		{accept: "ws", name: "udp://office:1", back: udp},
		{accept: "tcp", name: "tcp://office:2", back: tcp, outside: harness.Props("prepared.connection.count", "3")},
		{accept: "tcp", name: "ws://office/bytes"},
		{accept: "udp", name: "udp://office:3"},
		{accept: "udp", name: "udp://office:4", back: udp},
		{accept: "udp", name: "tcp://office:5", back: tcp},
	}
	var outer, inner string
	at := make([]string, len(ways))
	for i, w := range ways {
		accept, kind := "ws://{ip}:{port}/"+harness.Itoa(i), "proxy"
		if w.accept != "ws" {
			at[i] = g.NewAddr()
			accept = w.accept + "://" + at[i]
		}
		if w.back == "" {
			kind = "echo"
		} else if strings.HasSuffix(w.name, "amqp") {
			kind = "amqp.proxy"
		}
		outer += g.Outside("proxy", accept, w.name, w.outside)
		inner += g.Inside(kind, w.name, w.back, w.inside)
	}
	passed := g.NewAddr() // its WebSockets are at a path below the name
	g.Open(outer+g.Outside("http.proxy", "http://"+passed+"/", "http://"+passed+"/"),
		inner+g.Inside("echo", "http://"+passed+"/", "")+g.Inside("proxy", "ws://"+passed+"/chat", ws))

	u := perimeter.NewRegulars(t)
	for i, w := range ways {
		for range 2 {
			name := fmt.Sprintf("%s by %s to %q", w.accept, w.name, w.back)
			if w.accept == "ws" {
				u.AddSparing(backend.OverWebSocket(name, g.Outer.Connect(t, "/"+harness.Itoa(i))))
			} else {
				u.AddSparing(backend.OverStream(name, 0, g.Socket(w.accept+"4", at[i])))
			}
		}
	}
	for _, kind := range harness.VendorKinds {
		u.AddSparing(backend.OverVendor(fmt.Sprint(kind, ", emulated"), g.Vendor(t, "ws://"+g.Outer.Addr()+"/1", vendorclient.Options{Kind: kind, NoNative: true})))
		u.AddSparing(backend.OverVendor(fmt.Sprint(kind, " through http.proxy"), g.Vendor(t, "ws://"+passed+"/chat", vendorclient.Options{Kind: kind})))
	}
	c, err := harness.Open(harness.Plain, passed, "ws://"+passed+"/chat")
	if err != nil {
		t.Fatal(err)
	}
	u.Add(backend.OverWebSocket("an upgrade through http.proxy", c), c)
	u.GoOn("at first")
	for _, m := range []*harness.Member{g.Inner, g.Outer, g.Inner, g.Outer} {
		g.ReloadUnnoticed(m)
		u.GoOn("after a reload of " + m.Name)
	}
	u.End()
}
