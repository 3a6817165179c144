//go:build linux

package timers

import (
	"context"
	"fmt"
	"net"
	"net/http"
	"net/http/cookiejar"
	"net/url"
	"strings"
	"testing"
	"time"

	"github.com/gobwas/ws"

	"github.com/kzfast/kzfast/client"
)

// The clients cannot move, and are closed with 1012. So only the gateway protects them, as it has to for released libraries.
func TestIllNewcomerCostsFewConnections(t *testing.T) {
	simulate(t, func(r *rig) {
		const clients, maxClosed = 60, 6 // rebalancing repeats its trials until the verdict
		illAddress, isIll := r.Host("gw3").Addr.String()+":", true
		r.serve("chat", func(w http.ResponseWriter, req *http.Request) {
			if !isIll || !strings.HasPrefix(req.RemoteAddr, illAddress) {
				echoMessages(w, req)
			} else if conn, _, _, err := ws.UpgradeHTTP(req, w); err == nil {
				_, _ = conn.Write(ws.CompiledCloseInternalServerError)
				_ = conn.Close()
			}
		})
		members := r.startCluster(3, settings("kz:rebalance.rate", "50")+publicService("balancer", "ws")+balancedProxy())
		newcomer := members[2]
		newcomer.Terminate()
		r.SetName("balancer.test", members[0].host, members[1].host)
		open, closed := r.startFollowers(clients)
		time.Sleep(30 * time.Second)
		clear(closed)

		newcomer.start()
		r.SetName("balancer.test", members[0].host, members[1].host, newcomer.host)
		time.Sleep(time.Minute) // no new client comes, so the verdict waits 30 s for a control with a cookie
		r.eventually("the verdict releases the cookies of those that were moved", func() bool { return len(open) == clients })
		if len(closed) > maxClosed {
			r.errorf("%d of %d clients were closed, want at most %d", len(closed), clients, maxClosed)
		}

		isIll = false
		for range 120 { // only new clients can raise its share of successes, and it gets few while that is low
			r.must(visit(publicURI))
			time.Sleep(time.Second)
		}
		if n := newcomer.sum("gateway_sessions", `service="chat"`, `side="accept"`); n < clients/4 {
			r.errorf("two minutes after its recovery, the newcomer has %d of %d clients", n, clients)
		}
	})
}

// startFollowers starts n clients that follow redirects, each on a host of its own. The sets are those that are connected,
// and those that have lost a connection.
func (r *rig) startFollowers(n int) (open, closed map[int]bool) {
	open, closed = make(map[int]bool), make(map[int]bool)
	for i := range n {
		c, err := client.New(publicURI, r.followerOptions(), client.Handlers{State: func(s client.State) {
			if delete(open, i); s.Phase == client.Open {
				open[i] = true
			} else if s.Phase == client.Closed {
				closed[i] = true
			}
		}})
		r.must(err)
		name := fmt.Sprint("client", i)
		r.Host(name).Start(name, func() { _ = c.Run(context.Background()) })
	}
	return open, closed
}

// followerOptions make a client that cannot move, and that sends its affinity cookie even after a failure.
func (r *rig) followerOptions() client.Options {
	jar, err := cookiejar.New(nil)
	r.must(err)
	return client.Options{
		Header: http.Header{"Kz-Move": {"-"}, "Kz-Redirect": {"follow, followed"}},
		Jar:    jar, Ping: -1, DialContext: new(net.Dialer).DialContext,
		Prepare: func(_ context.Context, a *client.Attempt) error {
			for _, cookie := range jar.Cookies(&url.URL{Scheme: "http", Host: "balancer.test", Path: "/chat/"}) {
				a.Header.Add("Cookie", cookie.String())
			}
			return nil
		},
	}
}
