//go:build linux

package congestion

import (
	"encoding/json"
	"strings"
	"syscall"
	"testing"

	"github.com/kzfast/kzfast/e2e/harness"
	"github.com/kzfast/kzfast/internal/testutil/integrity"
)

// peerPatience bounds the wait for an event of a peer. The longest transfer takes 50 s.
const peerPatience = 2 * harness.Patience

// A peerPlan tells node/congested.js what to do. A zero field turns its behavior off.
type peerPlan struct {
	Messages     int `json:"messages"` // sent all at once
	MessageBytes int `json:"messageBytes"`

	BytesPerSecond int `json:"bytesPerSecond"` // read rate
	WorkMillis     int `json:"workMillis"`     // blocks for each message, and then replies
	PingAfterBytes int `json:"pingAfterBytes"`

	CloseAfterSending int `json:"closeAfterSending"` // close code
	CloseInFrame      int `json:"closeInFrame"`      // close code, sent after reading 100 kB
	CloseAfterBytes   int `json:"closeAfterBytes"`   // closes with 1000 once it has this payload, and the pong if it pings
}

// A traffic sums up the messages of one direction.
type traffic struct {
	Messages, Bytes int
	Digest          string // SHA-256 of all payloads
}

// A peerResult is the state of a peer when its connection has closed.
type peerResult struct {
	Code     int
	Received traffic
}

// A peer is a client or backend that uses a third-party library, in a process that prints its events.
type peer struct{ *harness.Process }

func startNodePeer(r *harness.Rig, role, address string, plan peerPlan) peer {
	text, err := json.Marshal(plan)
	if err != nil {
		r.T.Fatal(err)
	}
	return peer{harness.Start(r.T, r.Dir, role, nil, "node", harness.Absolute(r.T, "node/congested.js"), role, address, string(text))}
}

// startNodeBackend also returns the host and port of the backend.
func startNodeBackend(r *harness.Rig, plan peerPlan) (p peer, addr string) {
	p = startNodePeer(r, "backend", backendHost(r), plan)
	p.await("listening", &addr)
	return p, addr
}

func backendHost(r *harness.Rig) string { return r.Network + ".250" }

// await waits for an event, and decodes its value into v unless that is nil.
func (p peer) await(event string, v any) {
	p.T.Helper()
	var value string
	var found bool
	harness.Holds(peerPatience, func() bool {
		ended := p.Ended()
		value, found = p.lookup(event)
		return found || ended
	})
	if !found {
		p.T.Fatalf("the %s does not report %q:\n%s", p.Name, event, p.Tail(10))
	}
	if v == nil {
		return
	}
	if err := json.Unmarshal([]byte(value), v); err != nil {
		p.T.Fatalf("the %s reports %s %s: %v", p.Name, event, value, err)
	}
}

func (p peer) lookup(event string) (value string, found bool) {
	for line := range strings.Lines(p.Text(0)) {
		if value, found = strings.CutPrefix(line, event+" "); found && strings.HasSuffix(line, "\n") {
			return value, true
		}
	}
	return "", false
}

// send has the peer queue the messages of its plan.
func (p peer) send() (sent traffic) {
	p.T.Helper()
	p.Signal(syscall.SIGUSR2)
	p.await("sent", &sent)
	return sent
}

// result waits until the peer's connection has closed.
func (p peer) result() (r peerResult) {
	p.T.Helper()
	p.await("closed", &r)
	return r
}

func (p peer) wantReceived(sent traffic) {
	p.T.Helper()
	if got := p.result().Received; got != sent {
		p.T.Errorf(integrity.Marker+"the %s received %+v, want %+v", p.Name, got, sent)
	}
}

func wantCloseCode(t *testing.T, want int, peers ...peer) {
	t.Helper()
	for _, p := range peers {
		if got := p.result().Code; got != want {
			t.Errorf("the %s got close code %d, want %d", p.Name, got, want)
		}
	}
}
