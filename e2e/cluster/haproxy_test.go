//go:build linux

package cluster

import (
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/kzfast/kzfast/e2e/harness"
)

const haproxyConfig = `
defaults
  timeout connect 5s
  timeout client 30s
  timeout server 30s
listen version1
  mode tcp
  bind {front}1:{port}
  server member {member} send-proxy source {front}0
listen version2
  mode tcp
  bind {front}2:{port}
  server member {member} send-proxy-v2 source {front}0
listen headers
  mode http
  bind {front}3:{port}
  option forwardfor
  server member {member} source {front}0
`

// Behind HAProxy a member knows its clients, by the PROXY protocol and by X-Forwarded-For.
func TestWithHAProxy(t *testing.T) {
	t.Parallel()
	path := harness.Installed(t, "haproxy", "haproxy")
	r := harness.NewRig(t, 1)
	front, client, port := r.Network+".24", r.Network+".7", harness.Itoa(harness.FreePort())
	m := r.Run(0, harness.Svc("echo", "echo", "ws", "/echo", "", harness.Options("kz:trusted.proxies", front+"0", "kz:proxy.protocol", "enabled")))
	file := filepath.Join(r.Dir, "haproxy.cfg")
	text := strings.NewReplacer("{front}", front, "{port}", port, "{member}", m.Addr()).Replace(haproxyConfig)
	if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	haproxy := harness.Start(t, r.Dir, "haproxy", nil, path, "-db", "-f", file)
	dial := func(addr string) (net.Conn, error) {
		d := net.Dialer{Timeout: harness.DialTime, LocalAddr: &net.TCPAddr{IP: net.ParseIP(client)}}
		return d.Dial("tcp4", addr)
	}
	for _, door := range []string{"1", "2", "3"} {
		at := front + door + ":" + port
		harness.Eventually(t, harness.Patience, func() bool {
			c, answer, err := harness.Knock(dial, at, m.URI())
			if err == nil {
				c.Close()
			}
			return haproxy.Ended() || err == nil && answer.Status == 101
		}, "no WebSocket through %s", at)
		if haproxy.Ended() {
			t.Fatalf("haproxy: %s", haproxy.Tail(5))
		}
		// The log has one such line a second, of whichever client was first.
		harness.Eventually(t, harness.Patience, func() bool {
			c, _, err := harness.Knock(dial, at, m.URI(), "Origin: http://evil.example.com")
			if err != nil {
				return false
			}
			defer c.Close()
			known := c.LocalAddr().String()
			if door == "3" {
				known = client + ":0"
			}
			return strings.Contains(m.Text(0), "client="+known+" ")
		}, "the log does not name the client behind %s", at)
	}
}
