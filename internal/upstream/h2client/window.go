package h2client

import (
	"time"

	"github.com/kzfast/kzfast/internal/httpproto/http2"
)

// This file sizes the receive window of a call. A small window limits throughput to one window per round trip, while a
// large one may have to be buffered for a slow client. So the window follows the rate at which the handler consumes the
// response. Time is measured in multiples of the connection's setup time, which is at least two round trips. If a busy
// machine has inflated that time, windows only grow larger than needed, within maxGrowth.

const (
	// streamWindow is the initial and minimum receive window of a call, in bytes.
	streamWindow = 256 << 10
	// maxStreamWindow is the maximum receive window of a call. It is below the limit of a client's send queue, because
	// all buffered data moves to that queue if the server closes.
	maxStreamWindow = 8 << 20
	// maxGrowth is the total number of bytes by which the receive windows of an event loop's calls may exceed
	// streamWindow.
	maxGrowth = 64 << 20

	// A receive window doubles if it is used up within growWithin times the connection's setup time, and halves if that
	// takes more than shrinkAfter times as long.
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

// reopenWindow resizes the call's receive window and opens it fully. The handler must have consumed all data received
// so far.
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
