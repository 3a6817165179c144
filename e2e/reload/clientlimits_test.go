//go:build linux

package reload

import (
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/kzfast/kzfast/e2e/harness"
	"github.com/kzfast/kzfast/internal/admin/api"
	"github.com/kzfast/kzfast/internal/testutil/integrity"
)

// Counts, used handshakes and the messages that a throttle holds all outlast a reload.
func TestClientLimitsSurviveAReload(t *testing.T) {
	harness.BothWays(t, func(t *testing.T) {
		limited := func(name, option, value string) string {
			return harness.Svc(name, "echo", "ws", "/"+name, "", harness.Options(option, value))
		}
		m := harness.NewRig(t, 1).Run(0, limited("count", "kz:client.connections", "1")+
			limited("rate", "kz:client.handshake.rate", "1/hour")+limited("slow", "kz:client.message.rate", "4/s"))
		knock := func(path string, want int) *harness.WSConn {
			c, answer, err := harness.Knock(harness.Plain, m.Addr(), "ws://"+m.Addr()+path)
			if err != nil || answer.Status != want {
				t.Fatalf("%s: %v, %v; want %d", path, answer, err, want)
			}
			t.Cleanup(func() { _ = c.Close() })
			_ = c.SetDeadline(harness.Deadline())
			return c
		}
		knock("/count", 101)
		knock("/rate", 101)
		slow := knock("/slow", 101)
		const messages = 16
		if _, err := slow.Write(slices.Repeat(harness.Frame(1, []byte("hi")), messages)); err != nil {
			t.Fatal(err)
		}
		m.Reload()
		knock("/count", 429)
		knock("/rate", 429)
		for i := range messages {
			if got, err := slow.Next(); err != nil || string(got) != "hi" {
				t.Fatalf("%smessage %d: %q, %v", integrity.MarkRead(err), i, got, err)
			}
		}
	})
}

// The clients of a network that a reload denies are in its dry run and in its report. The others stay, behind the same proxy.
func TestReloadReportsClientsOfDeniedNetworks(t *testing.T) {
	harness.BothWays(t, func(t *testing.T) {
		rig := harness.NewRig(t, 1)
		backend := harness.WSBackend(t, rig.Network+".240", func(_ *http.Request, c *harness.WSConn) {
			for {
				first, p, err := c.RawFrame()
				if err != nil {
					return
				}
				c.Reply(first, p)
			}
		})
		options := harness.Options("kz:trusted.proxies", "127.0.0.0/8", "kz:client.deny", "none")
		m := rig.Run(0, harness.Svc("echo", "echo", "ws", "/echo", "", options)+
			harness.Svc("site", "http.proxy", "http", "/site/", "<connect>http://"+backend.Addr+"/site/</connect>", options))
		var denied, others []*harness.WSConn
		for _, path := range []string{"/echo", "/site/"} {
			denied = append(denied, m.Connect(t, path, "X-Forwarded-For: 192.0.2.1"))
			others = append(others, m.Connect(t, path, "X-Forwarded-For: 198.51.100.1"))
		}
		file := filepath.Join(rig.Dir, m.Name+".xml")
		config := strings.ReplaceAll(string(harness.ReadFile(t, file)), ">none<", ">192.0.2.0/24<")
		if err := os.WriteFile(file, []byte(config), 0o600); err != nil {
			t.Fatal(err)
		}

		const reason = "address not allowed any more"
		forecast := m.ReloadReport("--dry-run").Forecast
		if forecast == nil || len(forecast.Services) != 2 {
			t.Fatalf("the dry run says %+v", forecast)
		}
		for _, s := range forecast.Services {
			if s.Kept != 1 || !slices.Equal(s.Closed, []api.Farewell{{Count: 1, Code: 1008, Reason: reason}}) {
				t.Errorf("the dry run says %+v", s)
			}
		}
		if report := m.ReloadReport(); len(report.Closed) != 1 || report.Closed[reason] != len(denied) {
			t.Errorf("the report says %+v", report)
		}
		for i := range denied {
			if code, err := denied[i].Ends(); code != 1008 {
				t.Errorf("denied client %d: closed with %d, %v; want 1008", i, code, err)
			}
			if err := others[i].Echo("still here"); err != nil {
				t.Errorf("other client %d: %v", i, err)
			}
		}
	})
}
