//go:build linux

package e2e

import (
	"net"
	"testing"
)

// TestHeartbeatAtEveryService asks each kind of service for a sign of life as a
// page does (docs/reference/protocol.md): the server answers, and what is behind it
// hears nothing of it.
func TestHeartbeatAtEveryService(t *testing.T) {
	t.Parallel()
	r := newRig(t, 1)
	heard := make(chan string, 1)
	back := newServer(t, r.network+".240", func(c net.Conn) {
		defer c.Close()
		p := make([]byte, 100)
		n, _ := c.Read(p)
		heard <- string(p[:n])
	})
	st := newStation(t, r.network+".241")
	m := r.run(0, svc("echo", "echo", "ws", "/echo", "", "")+
		svc("packed", "echo", "ws", "/packed", "", options("kz:ws.compression", "enabled"))+
		broadcastOf("/news", "tcp://"+st.addr)+
		proxyTo("/proxy", "tcp://"+back.addr))
	const beat = "\uf0ffHabc"
	for _, path := range []string{"/echo", "/packed", "/news", "/proxy"} {
		c, _, err := knock(plain, m.addr(), "ws://"+m.addr()+path+"?.kl=Y&.kh=abc", "Sec-WebSocket-Extensions: permessage-deflate")
		if err != nil {
			t.Fatal(err)
		}
		defer c.Close()
		for i, want := range []string{"\uf0ffN", beat} {
			if got, err := c.next(); err != nil || string(got) != want {
				t.Errorf("%s: message %d is %q, want %q: %v", path, i, got, want, err)
			}
		}
		for range 3 {
			if err := c.echo(beat); err != nil {
				t.Errorf("%s: heartbeat: %v", path, err)
			}
		}
		if path == "/proxy" {
			if err := c.send(opText, []byte("hello")); err != nil {
				t.Error(err)
			}
			if got := await(t, heard); got != "hello" {
				t.Errorf("the back end heard %q", got)
			}
		}
	}
}
