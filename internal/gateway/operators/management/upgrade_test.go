package management

import (
	"net"
	"net/http"
	"testing"
	"testing/synctest"
	"time"
)

type memberCall struct {
	net.Conn
	hasKey bool
}

func (c memberCall) Private() bool { return c.hasKey }

func TestUpgradeWaitsForASlowCommandFromAMember(t *testing.T) {
	for hasKey, want := range map[bool]time.Duration{true: time.Second, false: lastCommandGrace} {
		synctest.Test(t, func(t *testing.T) {
			var m Server
			var server http.Server
			m.listeners.Watch(&server)
			call, began := memberCall{hasKey: hasKey}, time.Now()
			server.ConnState(call, http.StateNew)
			defer time.AfterFunc(time.Second, func() { server.ConnState(call, http.StateClosed) }).Stop()
			m.BlockChanges()()
			if got := time.Since(began).Truncate(10 * time.Millisecond); got != want {
				t.Errorf("cluster key %v: changes were blocked after %v, want %v", hasKey, got, want)
			}
		})
	}
}
