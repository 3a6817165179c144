//go:build linux

package timers

import (
	"context"
	"fmt"
	"net"
	"net/http"
	"testing"
	"time"

	"github.com/gobwas/ws"
)

// A member has a sound and a broken service behind one balancer. Its clients follow no redirect, and wait for the backend.
func TestVerdictHoldsForOneOfTwoServicesOfAMember(t *testing.T) {
	simulate(t, func(r *rig) {
		var sound, broken int
		r.serve("chat", func(w http.ResponseWriter, req *http.Request) {
			switch {
			case req.Header.Get("Upgrade") == "":
			case req.URL.Path == "/broken":
				broken++
				closeWithError(w, req)
			default:
				sound++
				echoMessages(w, req)
			}
		})
		forwards := elements("kz:connect.request", "client")
		members := r.startCluster(1, publicService("balancer", "ws")+balancedProxy("connect-options", forwards)+
			service("broken", "ws://{ip}/other", "proxy", "connect", "ws://chat.test/broken", "balance", publicURI, "connect-options", forwards))
		r.SetName("balancer.test", members[0].host)
		visitors := 0
		visit := func(n int) {
			for range n {
				visitors++
				r.Host(fmt.Sprint("visitor", visitors)).Start("visitor", func() {
					if c, _, _, err := (ws.Dialer{NetDial: new(net.Dialer).DialContext}).Dial(context.Background(), publicURI); err == nil {
						time.Sleep(6 * time.Second) // long enough to count as a success
						c.Close()
					}
				})
				time.Sleep(200 * time.Millisecond)
			}
		}
		visit(150)
		sound, broken = 0, 0
		visit(100)
		const maxTrials = 5 // one in 5 s
		if sound+broken != 100 || broken > maxTrials {
			r.errorf("100 clients have made %d handshakes at the sound service, and %d at the broken one", sound, broken)
		}
	})
}
