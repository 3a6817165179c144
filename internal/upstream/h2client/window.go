package h2client

import (
	"time"

	"github.com/kzfast/kzfast/internal/httpproto/http2"
)

// A call receives at most one window in each round trip, and a whole window may have to wait here for a slow client. So the
// window follows the rate at which the handler takes the response. The unit of time is the handshake of the connection, which
// took at least two round trips. If a busy machine has prolonged it, that costs memory within maxGrowth, and nothing else.

const (
	// streamWindow is the initial and minimum receive window of a call, in bytes.
	streamWindow = 256 << 10
	// maxStreamWindow is the maximum receive window of a call. It is below the limit of a client's send queue, because
	// all buffered data moves to that queue if the server closes.
	maxStreamWindow = 8 << 20
	// maxGrowth is by how many bytes the windows of all calls that share a [Scratch] may exceed streamWindow.
	maxGrowth = 64 << 20

	// A window doubles if it is reopened within growWithin handshakes, and halves if that takes more than shrinkAfter.
	growWithin  = 2
	shrinkAfter = 8
)

// A recvWindow is the flow-control state of a response.
type recvWindow struct {
	used     int       // bytes that have arrived and no WINDOW_UPDATE has returned yet
	growth   int       // bytes by which the size exceeds streamWindow
	openedAt time.Time // when the latest WINDOW_UPDATE was sent; zero before the first
}

func (w *recvWindow) size() int { return streamWindow + w.growth }

func (w *recvWindow) isHalfUsed() bool { return w.used >= w.size()/2 }

// reopenWindow resizes the window and opens it fully. The handler must have taken all that has arrived.
func (c *Conn) reopenWindow() {
	w, change := &c.call.recv, 0
	now := time.Now() // the loop's clock is too coarse
	switch elapsed := now.Sub(w.openedAt); {
	case w.openedAt.IsZero(): // growth starts only now, so that small or idle responses use none of maxGrowth
		change = c.lastGrowth
	case elapsed < growWithin*c.handshake:
		change = min(w.size(), maxStreamWindow-w.size())
	case elapsed > shrinkAfter*c.handshake:
		change = -min(w.size()/2, w.growth)
	}
	change = min(change, maxGrowth-c.o.Scratch.growth)
	if increment := w.used + change; increment > 0 {
		c.send(http2.AppendWord(c.frames(), http2.WindowUpdate, c.call.id, uint32(increment)))
	}
	*w = recvWindow{growth: w.growth + change, openedAt: now}
	c.o.Scratch.growth += change
	c.lastGrowth = w.growth
}
