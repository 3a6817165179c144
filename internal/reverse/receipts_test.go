package reverse

import (
	"testing"

	"github.com/kzfast/kzfast/engine"
	"github.com/kzfast/kzfast/internal/session"
)

func TestAReceiptIsPendingUntilItComes(t *testing.T) {
	t.Parallel()
	for name, tt := range map[string]struct {
		next             frame
		isPending, fails bool
	}{
		"a receipt":        {next: frame{typ: typeReceipt}},
		"an ack":           {next: frame{typ: typeAck, payload: []byte{8: sendsReceipts}}, isPending: true},
		"an orderly close": {next: frame{typ: typeClose}, isPending: true, fails: true},
		"a reset":          {next: frame{typ: typeClose, payload: []byte{closedByReset}}, isPending: true, fails: true},
	} {
		newOuterProcess(t).withLink(func(k *link) {
			s, conn := pausedStream(k, 1)
			before := conn.Receipts().IsPending()
			k.state, tt.next.stream = linkEstablished, 1
			_ = k.dispatch(frame{typ: typeReceiptOffer, stream: 1})
			_ = k.dispatch(frame{typ: typeCloseWrite, stream: 1})
			conn.Resume()
			k.loop.CatchUp()
			_ = k.dispatch(tt.next)
			k.state = linkDisconnected
			if isPending, fails := s.IsPending(), conn.CheckReset(); before || isPending != tt.isPending || fails != tt.fails {
				t.Errorf("%s: pending before the offer: %v; afterwards: %v, want %v; failed: %v, want %v", name, before, isPending, tt.isPending, fails, tt.fails)
			}
		})
	}
}

func TestReceiptsSurviveAReload(t *testing.T) {
	t.Parallel()
	old, next := newOuterProcess(t), newOuterProcess(t)
	var snap *Snapshot
	var kept engine.Kept
	old.withLink(func(k *link) {
		s, conn := pausedStream(k, 1)
		_ = s.handleFrame(frame{typ: typeReceiptOffer})
		_ = s.handleFrame(frame{typ: typeReceiptRequest})
		snap = old.snapshot(old.loop, streamPassage{})
		kept, _ = conn.Keep()
	})
	onLoop(t, next.loop, func() {
		next.restore(next.loop, snap, streamPassage{kept.FD: &kept})
		next.loop.Continue(&kept, nil, func(c *engine.Conn) engine.Handler {
			if r := c.Receipts(); !r.IsPending() || !r.IsRequested() {
				t.Errorf("pending: %v, requested: %v", r.IsPending(), r.IsRequested())
			}
			return session.Ignore{}
		})
	})
}
