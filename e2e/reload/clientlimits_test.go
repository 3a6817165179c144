//go:build linux

package reload

import (
	"slices"
	"testing"

	"github.com/kzfast/kzfast/e2e/harness"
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
				t.Fatalf("message %d: %q, %v", i, got, err)
			}
		}
	})
}
