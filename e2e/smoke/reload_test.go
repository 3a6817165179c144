//go:build linux

package smoke

import (
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/kzfast/kzfast/e2e/harness"
	"github.com/kzfast/kzfast/internal/testutil/integrity"
)

// Clients of a member that is reloaded notice nothing, wherever in a message they are. The process
// stays the same.
func TestReload(t *testing.T) { harness.BothWays(t, testReload) }

func testReload(t *testing.T) {
	r := harness.NewRig(t, 1)
	store, _ := harness.MakeCertificate(t, r.Members[0].IP)
	secure := harness.FreePort()
	xml := "<security><keystore>" + harness.Elements("type", "PEM", "file", store) + "</keystore></security>" +
		harness.Svc("echo", "echo", "ws", "/echo", fmt.Sprintf("<accept>wss://{ip}:%d/echo</accept>", secure), "") + harness.Svc("short", "echo", "ws", "/short", "", "")
	m := r.Run(0, xml)
	at := fmt.Sprintf("%s:%d", m.IP, secure)
	over := func(version uint16) harness.Dialer {
		return func(string) (net.Conn, error) {
			return tls.Dial("tcp4", at, &tls.Config{InsecureSkipVerify: true, MaxVersion: version})
		}
	}
	must := func(dial harness.Dialer, host, path string) *harness.WSConn {
		c, err := harness.Open(dial, m.Addr(), "ws://"+host+path)
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { c.Close() })
		return c
	}
	clients := map[string]*harness.WSConn{"ws": must(harness.Plain, m.Addr(), "/echo"), "wss": must(over(tls.VersionTLS13), at, "/echo"), "idle": must(harness.Plain, m.Addr(), "/echo")}
	clients["TLS 1.2"] = must(over(tls.VersionTLS12), at, "/echo")
	text := strings.Repeat("0123456789abcdef", 1<<12)
	whole := harness.Frame(harness.OpText, []byte(text))
	for _, cut := range []int{1, 5, 14, 15, 1000, len(whole) - 1} {
		for name, c := range clients {
			if name != "idle" {
				if _, err := c.Write(whole[:cut]); err != nil {
					t.Fatalf("%s: %v", name, err)
				}
			}
		}
		m.Reload()
		for name, c := range clients {
			if name == "idle" {
				continue
			}
			if _, err := c.Write(whole[cut:]); err != nil {
				t.Fatalf("%s, cut at %d: %v", name, cut, err)
			}
			_ = c.SetReadDeadline(time.Now().Add(harness.Patience))
			if got, err := c.Next(); err != nil || string(got) != text {
				t.Fatalf("%s%s, cut at %d: %d bytes, %v", integrity.MarkRead(err), name, cut, len(got), err)
			}
		}
	}
	if m.Ended() {
		t.Fatal("the process has ended")
	}

	// A service that is gone has no use for its clients, who are told.
	gone := must(harness.Plain, m.Addr(), "/short")
	file := filepath.Join(r.Dir, m.Name+".xml")
	b, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(file, []byte(strings.Replace(string(b), "/short", "/other", 1)), 0o600); err != nil {
		t.Fatal(err)
	}
	m.Reload()
	_ = gone.SetReadDeadline(time.Now().Add(harness.Patience))
	var end *harness.Closed
	if _, err := gone.Next(); !errors.As(err, &end) || end.Code != 1001 {
		t.Errorf("%v, want close code 1001", err)
	}
	must(harness.Plain, m.Addr(), "/other")
	for name, c := range clients {
		if err := c.Echo("still here"); err != nil {
			t.Errorf("%s: %v", name, err)
		}
	}
}
