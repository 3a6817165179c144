//go:build linux

package reload

import (
	"bufio"
	"io"
	"net"
	"net/http"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/gobwas/ws/wsutil"

	"github.com/kzfast/kzfast/e2e/harness"
	"github.com/kzfast/kzfast/wsproto"
)

// A WebSocket that a web server behind http.proxy serves goes on through reloads, as all others do.
func TestReloadTunnels(t *testing.T) { harness.BothWays(t, testReloadTunnels) }

func testReloadTunnels(t *testing.T) {
	r := harness.NewRig(t, 1)
	back := harness.NewServer(t, r.Network+".240", func(c net.Conn) {
		defer c.Close()
		in := bufio.NewReader(c)
		q, err := http.ReadRequest(in)
		if err != nil {
			return
		}
		key := wsproto.AppendAccept(nil, []byte(q.Header.Get("Sec-WebSocket-Key")))
		io.WriteString(c, "HTTP/1.1 101 Switching Protocols\r\nUpgrade: websocket\r\nConnection: Upgrade\r\nSec-WebSocket-Accept: "+string(key)+"\r\n\r\n")
		for {
			p, op, err := wsutil.ReadClientData(struct {
				io.Reader
				io.Writer
			}{in, c})
			if err != nil || wsutil.WriteServerMessage(c, op, p) != nil {
				return
			}
		}
	})
	m := r.Run(0, harness.Svc("site", "http.proxy", "http", "/site/", "<connect>http://"+back.Addr+"/</connect>", ""))
	c := m.Connect(t, "/site/live")
	for range 3 {
		if err := c.Echo("hello"); err != nil {
			t.Fatal(err)
		}
		said, err := exec.Command(harness.Kzfast(t), "reload", "--config", filepath.Join(r.Dir, m.Name+".xml")).CombinedOutput()
		if err != nil || !strings.Contains(string(said), "kept, none closed") {
			t.Fatalf("%v: %s", err, said)
		}
	}
	if err := c.Echo("still here"); err != nil {
		t.Error(err)
	}
}
