//go:build linux

package compatibility

import (
	"bufio"
	"context"
	"fmt"
	"net"
	"net/http"
	"strings"
	"testing"

	"github.com/kzfast/kzfast/client"
	"github.com/kzfast/kzfast/e2e/harness"
	"github.com/kzfast/kzfast/wsproto"
)

// serveCompressedEcho agrees to compression if it is offered, and then compresses each echo. It answers no Ping.
func serveCompressedEcho(raw net.Conn) {
	defer raw.Close()
	c := &harness.WSConn{Conn: raw, In: bufio.NewReader(raw)}
	req, err := http.ReadRequest(c.In)
	if err != nil {
		return
	}
	offer := req.Header.Get("Sec-WebSocket-Extensions")
	if offer != "" {
		offer = "Sec-WebSocket-Extensions: " + offer + "\r\n"
	}
	fmt.Fprintf(raw, "HTTP/1.1 101 OK\r\nUpgrade: websocket\r\nConnection: Upgrade\r\nSec-WebSocket-Accept: %s\r\n%s\r\n",
		harness.AcceptOf(req.Header.Get("Sec-WebSocket-Key")), offer)
	const rsv1 = 0x40
	for first, payload, err := c.RawFrame(); err == nil && first&0xf != harness.OpClose; first, payload, err = c.RawFrame() {
		if first&0xf != harness.OpText {
			continue
		}
		if offer != "" && first&rsv1 == 0 {
			payload = wsproto.Deflate(nil, payload)
		}
		raw.Write(append(wsproto.AppendHeader(nil, wsproto.OpText, true, offer != "", int64(len(payload))), payload...))
	}
}

// An upgrade and a rollback keep all connections that forward control frames and compression, and leave no Ping unanswered.
func TestReleasesKeepForwardedFrames(t *testing.T) {
	t.Parallel()
	now, old, r := harness.Kzfast(t), harness.Latest.Program(t), harness.NewRig(t, 1)
	m, c := r.Members[0], &graceCluster{Rig: r}
	m.Install(now)
	backend := harness.NewServer(t, m.IP, serveCompressedEcho)
	var xml string
	for name, property := range map[string][]string{
		"plain": {"kz:handover", "never"}, "grace": {"kz:client.grace", "5 minutes"}, "handover": {"kz:handover", "any-end"},
	} {
		options := harness.Elements("connect-options", harness.Elements("kz:connect.request", "client"))
		property, options = append(property, "kz:control.frames", "forward"), options+harness.Options("kz:ws.compression", "back-end")
		xml += harness.Svc(name, "proxy", "ws", "/"+name, harness.Elements("connect", "ws://"+backend.Addr+"/"), harness.Props(property...)+options)
	}
	r.Run(0, xml)

	type way struct {
		service  string
		compress bool
	}
	conns, path := make(map[way]*client.Conn), &lossyPath{to: m}
	for _, w := range []way{{"plain", true}, {"handover", true}, {"grace", true}, {"grace", false}} {
		o := client.Options{Compress: w.compress, Ping: -1, AnswerTimeout: harness.Patience, HandshakeTimeout: harness.Patience}
		if w.service == "grace" {
			o.DialContext = path.dial
		}
		ctx, cancel := context.WithTimeout(r.Ctx, harness.Patience)
		conn, err := client.Dial(ctx, "ws://"+m.Addr()+"/"+w.service, o)
		if cancel(); err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = conn.Close(wsproto.CodeNormal, "") })
		if got := conn.Header().Get("Sec-WebSocket-Extensions"); strings.HasPrefix(got, "permessage-deflate") != w.compress {
			t.Errorf("%v has the extensions %q", w, got)
		}
		c.wantEcho(conn)
		conns[w] = conn
	}
	pinger := m.Connect(t, "/plain")
	for _, next := range []string{now, old} {
		_ = pinger.SetDeadline(harness.Deadline())
		_ = pinger.Send(byte(wsproto.OpPing), []byte("pending"))
		pinger.Says(t, "behind the Ping")
		if first, payload, err := pinger.RawFrame(); first&0xf != harness.OpText || err != nil {
			t.Fatalf("got the frame %#x %q, %v; want the echo", first, payload, err)
		}
		m.Upgrade(now, next)
		_ = pinger.SetDeadline(harness.Deadline())
		if first, payload, err := pinger.RawFrame(); first&0xf != byte(wsproto.OpPong) || string(payload) != "pending" {
			t.Fatalf("got the frame %#x %q, %v; want the Pong", first, payload, err)
		}
		path.cut(m)
		for _, conn := range conns {
			c.wantEcho(conn)
		}
	}
}
