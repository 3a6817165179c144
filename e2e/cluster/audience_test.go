//go:build linux

package cluster

import (
	"context"
	"errors"
	"maps"
	"net/http"
	"sync"
	"testing"
	"time"

	"github.com/kzfast/kzfast/e2e/harness"
)

// An audience is a group of ordinary WebSocket clients that only listen, and reconnect when their connections end.
type audience struct {
	mu    sync.Mutex
	state audienceState
}

type audienceState struct {
	connected int
	at        map[string]int // connections by the address that they have dialed
	codes     map[int]int    // ended connections by close code
	closes    map[int]int    // the same by client
}

// newAudience connects n clients to uri. pick is the load balancer; its calls do not overlap.
func newAudience(t *testing.T, n int, dial harness.Dialer, uri string, pick func(at map[string]int) string) *audience {
	a := &audience{state: audienceState{at: map[string]int{}, codes: map[int]int{}, closes: map[int]int{}}}
	var clients sync.WaitGroup
	t.Cleanup(clients.Wait)
	for client := range n {
		clients.Go(func() {
			for ctx := t.Context(); ctx.Err() == nil; time.Sleep(200 * time.Millisecond) {
				var addr string
				a.update(func(s *audienceState) { addr = pick(s.at); s.at[addr]++ })
				if c, err := harness.Open(dial, addr, uri); err == nil {
					a.update(func(s *audienceState) { s.connected++ })
					code := awaitClose(ctx, c)
					a.update(func(s *audienceState) { s.connected--; s.codes[code]++; s.closes[client]++ })
				}
				a.update(func(s *audienceState) { s.at[addr]-- })
			}
		})
	}
	a.await(t, "all clients connected", func(s audienceState) bool { return s.connected == n })
	return a
}

func awaitClose(ctx context.Context, c *harness.WSConn) (code int) {
	defer c.Close()
	defer context.AfterFunc(ctx, func() { c.Close() })()
	var closed *harness.Closed
	if _, err := c.Next(); errors.As(err, &closed) {
		return closed.Code
	}
	return 1006
}

func (a *audience) update(change func(*audienceState)) {
	a.mu.Lock()
	defer a.mu.Unlock()
	change(&a.state)
}

func (a *audience) await(t *testing.T, what string, holds func(audienceState) bool) (now audienceState) {
	t.Helper()
	if !harness.Holds(harness.Patience, func() bool {
		a.update(func(s *audienceState) {
			now = audienceState{s.connected, maps.Clone(s.at), maps.Clone(s.codes), maps.Clone(s.closes)}
		})
		return holds(now)
	}) {
		t.Fatalf("want %s; %d are connected to %v, close codes %v", what, now.connected, now.at, now.codes)
	}
	return now
}

// quietBackend sends nothing but the answer to a Close frame.
func quietBackend(_ *http.Request, c *harness.WSConn) {
	for {
		first, payload, err := c.RawFrame()
		if err != nil {
			return
		}
		if first&0xf == harness.OpClose {
			c.Reply(first, payload)
			return
		}
	}
}
