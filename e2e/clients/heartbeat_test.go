//go:build linux

package clients

import (
	"net"
	"testing"

	"github.com/kzfast/kzfast/e2e/harness"
	"github.com/kzfast/kzfast/e2e/harness/backend"
	"github.com/kzfast/kzfast/internal/testutil/integrity"
)

// TestHeartbeatAtEveryService asks each kind of service for a sign of life as a
// page does (docs/reference/protocol.md): the server answers, and what is behind it
// hears nothing of it.
func TestHeartbeatAtEveryService(t *testing.T) {
	t.Parallel()
	r := harness.NewRig(t, 1)
	heard := make(chan string, 1)
	back := harness.NewServer(t, r.Network+".240", func(c net.Conn) {
		defer c.Close()
		p := make([]byte, 100)
		n, _ := c.Read(p)
		heard <- string(p[:n])
	})
	st := backend.NewStation(t, r.Network+".241")
	m := r.Run(0, harness.Svc("echo", "echo", "ws", "/echo", "", "")+
		harness.Svc("packed", "echo", "ws", "/packed", "", harness.Options("kz:ws.compression", "enabled"))+
		backend.BroadcastOf("/news", "tcp://"+st.Addr)+
		harness.ProxyTo("/proxy", "tcp://"+back.Addr))
	const beat = "\uf0ffHabc"
	for _, path := range []string{"/echo", "/packed", "/news", "/proxy"} {
		c, _, err := harness.Knock(harness.Plain, m.Addr(), "ws://"+m.Addr()+path+"?.kl=Y&.kh=abc", "Sec-WebSocket-Extensions: permessage-deflate")
		if err != nil {
			t.Fatal(err)
		}
		defer c.Close()
		for i, want := range []string{"\uf0ffN", beat} {
			if got, err := c.Next(); err != nil || string(got) != want {
				t.Errorf("%s%s: message %d is %q, want %q: %v", integrity.MarkRead(err), path, i, got, want, err)
			}
		}
		for range 3 {
			if err := c.Echo(beat); err != nil {
				t.Errorf("%s: heartbeat: %v", path, err)
			}
		}
		if path == "/proxy" {
			if err := c.Send(harness.OpText, []byte("hello")); err != nil {
				t.Error(err)
			}
			if got := harness.Await(t, heard); got != "hello" {
				t.Errorf("the back end heard %q", got)
			}
		}
	}
}
