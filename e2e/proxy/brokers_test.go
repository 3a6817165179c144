//go:build linux

package proxy

import (
	"testing"

	"github.com/kzfast/kzfast/e2e/harness"
)

// TestWithMosquitto has the proxy speak WebSocket to the broker as well.
// mosquitto answers only those who offer its subprotocol.
func TestWithMosquitto(t *testing.T) {
	t.Parallel()
	harness.Need(t, harness.RecipeModules)
	r := harness.NewRig(t, 1)
	b := harness.Mosquitto(t, r.Fleet)
	r.Run(0, harness.ProxyTo("/mqtt", "ws://"+b.Addrs["ws"]+"/"))
	client := r.InNode("mqtt", "ws://"+r.Members[0].Addr()+"/mqtt")
	client.Hear(t)
	b.Restart(t)
	client.Hear(t)
}
