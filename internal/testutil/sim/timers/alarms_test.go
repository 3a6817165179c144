//go:build linux

package timers

import (
	"errors"
	"net"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/gobwas/ws"
)

const balancerURI = "ws://balancer.test/echo"

func balancerService() string {
	return service("balancer", balancerURI, "balancer", "accept-options", elements("ws.bind", "{ip}:80"))
}

// A healthy cluster raises no alarm, neither for everyday mishaps nor for a rolling reload.
//
//ci:must-run // a healthy cluster raises no alarm
func TestWellIsQuiet(t *testing.T) {
	simulate(t, func(r *rig) {
		backend := r.serveTCPEcho("backend")
		r.serveTCPEcho("spare")
		members := r.startCluster(2, balancerService()+service("echo", "ws://{ip}/echo", "echo", "balance", balancerURI)+
			service("used", "ws://{ip}/used", "proxy", "connect", "tcp://backend.test:80")+
			service("idle", "ws://{ip}/idle", "proxy", "connect", "tcp://spare.test:80"))
		m := members[0]
		echo, proxy := "ws://"+m.ip+"/echo", "ws://"+m.ip+"/used"
		r.must(visit(proxy))

		reset := r.open(echo)
		reset.Conn.(*net.TCPConn).SetLinger(0)
		reset.Close()

		if _, err := dial("", echo, http.Header{"Origin": {"http://stranger.example.org"}}); !errors.Is(err, ws.StatusError(http.StatusForbidden)) {
			r.fatalf("a page of another origin gets %v, want 403", err)
		}
		m.awaitOutput("refusals", "(page of http://stranger.example.org)", "<allow-origin>http://stranger.example.org:80</allow-origin>")

		backend.Kill()
		if visit(proxy) == nil {
			r.errorf("the backend has refused nobody")
		}
		r.serveTCPEcho("backend")
		r.must(visit(proxy))

		for _, m := range members {
			r.must(m.Reload(strings.Replace(m.config, "<type>echo</type>", "<type>echo</type>"+elements("accept-options", elements("ws.inactivity.timeout", "5 min")), 1)))
			time.Sleep(time.Second)
		}

		time.Sleep(3 * time.Minute)
		if m.wantOnlyAlarms(); len(m.events("")) == 0 {
			r.errorf("no events")
		}
	})
}
