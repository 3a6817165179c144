package reverse

import (
	"testing"

	"github.com/kzfast/kzfast/engine"
	"github.com/kzfast/kzfast/internal/session"
)

func TestAPromiseLastsUntilItIsKept(t *testing.T) {
	t.Parallel()
	for name, tt := range map[string]struct {
		next    frame
		awaited bool
	}{
		"a receipt":           {frame{typ: typeReceipt}, false},
		"an orderly close":    {frame{typ: typeClose}, false},
		"a half-close":        {frame{typ: typeCloseWrite}, true},
		"a reset behind data": {frame{typ: typeClose, payload: []byte{closedByReset}}, true},
		"an ack":              {frame{typ: typeAck, payload: []byte{8: sendsReceipts}}, true},
		"an ack of 1.6.0":     {frame{typ: typeAck, payload: make([]byte, 8)}, false},
	} {
		newOuterProcess(t).withLink(func(k *link) {
			_, conn := pausedStream(k, 1)
			before := conn.Receipts().AwaitsReceipt()
			k.state, tt.next.stream = linkEstablished, 1
			_ = k.dispatch(frame{typ: typePromise, stream: 1})
			_ = k.dispatch(tt.next)
			k.state = linkDisconnected
			if got := conn.Receipts().AwaitsReceipt(); before || got != tt.awaited {
				t.Errorf("%s: awaited before the promise: %v; afterwards: got %v, want %v", name, before, got, tt.awaited)
			}
		})
	}
}

func TestAPromiseSurvivesAReload(t *testing.T) {
	t.Parallel()
	old, next := newOuterProcess(t), newOuterProcess(t)
	var snap *Snapshot
	var kept engine.Kept
	old.withLink(func(k *link) {
		s, conn := pausedStream(k, 1)
		_ = s.handleFrame(frame{typ: typePromise})
		snap = old.snapshot(old.loop, streamPassage{})
		kept, _ = conn.Keep()
	})
	onLoop(t, next.loop, func() {
		next.restore(next.loop, snap, streamPassage{kept.FD: &kept})
		next.loop.Continue(&kept, nil, func(c *engine.Conn) engine.Handler {
			if r := c.Receipts(); r == nil || !r.AwaitsReceipt() {
				t.Error("the receipt is no longer awaited")
			}
			return session.Ignore{}
		})
	})
}
