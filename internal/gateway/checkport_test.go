package gateway

import (
	"fmt"
	"net"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/kzfast/kzfast/internal/testutil/freeport"
	"github.com/kzfast/kzfast/internal/testutil/testkit"
)

// A TCP backend is checked by HTTP at another port, as a database is. Its own port sees a check only when it is let in.
func TestHealthCheckAtItsOwnPort(t *testing.T) {
	t.Parallel()
	var checks, connects atomic.Int32
	var isSick atomic.Bool
	agent := freeport.NewServer(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if checks.Add(1); isSick.Load() || r.Host != "db.test" || r.Header.Get("Authorization") != "Bearer hunter2" {
			w.WriteHeader(http.StatusServiceUnavailable)
		}
	}))
	defer agent.Close()
	backend := freeport.NewUnstartedServer(t, http.NotFoundHandler())
	backend.Config.ConnState = func(_ net.Conn, state http.ConnState) {
		if state == http.StateNew {
			connects.Add(1)
		}
	}
	backend.Start()
	defer backend.Close()
	_, port, _ := net.SplitHostPort(agent.Listener.Addr().String())
	var log testkit.Log
	g := startWith(t, &log, fmt.Sprintf("<service><name>db</name><accept>ws://%s/</accept><connect>tcp://%s</connect><type>proxy</type>%s</service>",
		localAddr(t), backend.Listener.Addr(), properties(probesHealth, "<kz:connect.probe.interval>100 ms</kz:connect.probe.interval>",
			"<kz:connect.probe.timeout>1 min</kz:connect.probe.timeout><kz:connect.probe.port>"+port+"</kz:connect.probe.port>",
			"<kz:connect.probe.header>Host: db.test</kz:connect.probe.header><kz:connect.probe.header>Authorization: Bearer hunter2</kz:connect.probe.header>")))
	settlesAs := func(state string) {
		t.Helper()
		awaitChecks := func() {
			n := checks.Load()
			eventually(t, "two more checks", func() bool { return checks.Load() >= n+2 })
		}
		eventually(t, "the backend to be "+state, func() bool { return g.backEndsOf()[0].State == state })
		awaitChecks()
		before := connects.Load()
		if awaitChecks(); connects.Load() != before {
			t.Errorf("while the backend is %s, checks connect to its own port", state)
		}
	}
	settlesAs("active")
	isSick.Store(true)
	settlesAs("down")
	isSick.Store(false)
	settlesAs("active")
	if shown := log.String() + fmt.Sprint(g.services.Services(), g.cfg.Settings); strings.Contains(shown, "hunter2") {
		t.Errorf("a header's value is shown: %s", shown)
	}
}
