package proxy

import (
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/session/clientlimit"
	"github.com/kzfast/kzfast/internal/testutil/looptest"
	"github.com/kzfast/kzfast/internal/upstream"
)

// newFullRig returns a service whose only slot is taken by the backend connection that it also returns.
func newFullRig(t *testing.T) (*rig, *looptest.Conn) {
	r := newRig(t, Options{Wait: time.Minute, Upstream: upstream.Options{Maximum: 1}})
	r.acceptTCP("")
	far := r.last(1)
	far.Connect()
	return r, far
}

func (r *rig) acceptTCP(request string) *looptest.Conn {
	near := new(looptest.Conn)
	r.w.AcceptStream(&session.Request{Client: near}, &session.Route{Service: r.s}, session.Raw, new(clientlimit.Claim))
	if request != "" {
		near.Says(request)
	}
	return near
}

// nextAfter ends far, and connects the client that gets its slot.
func (r *rig) nextAfter(far *looptest.Conn) *looptest.Conn {
	n := len(r.l.Dials)
	far.Handler.Closed(nil)
	r.l.Settle()
	next := r.last(n + 1)
	next.Connect()
	return next
}

func TestQueuedTCPClientIsPausedAtTheLimit(t *testing.T) {
	r, far := newFullRig(t)
	request := strings.Repeat("a", maxQueuedInput+1)
	near := r.acceptTCP(request)
	wasPaused := near.Paused
	far = r.nextAfter(far)
	got := far.Text()
	if far.Drain(); !wasPaused || near.Paused || got != request {
		t.Errorf("paused in the queue %v, and afterwards %v; the backend got %d bytes", wasPaused, near.Paused, len(got))
	}
}

func TestResetOfQueuedTCPClientFollowsItsData(t *testing.T) {
	r, far := newFullRig(t)
	r.acceptTCP("half a request").Handler.Closed(syscall.ECONNRESET)
	if far = r.nextAfter(far); far.Text() != "half a request" || !far.Resets {
		t.Errorf("the backend got %q, reset %v", far.Text(), far.Resets)
	}
}
