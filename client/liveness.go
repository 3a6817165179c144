package client

import (
	"context"
	"errors"
	"math"
	"time"

	"github.com/kzfast/kzfast/wsproto"
)

// This file decides when a connection is dead. Bytes that move in either direction are a sign of life. A silent
// connection is at first only suspected, and stays in use for as long as its owner allows for finding a replacement.

// progressHeader asks a gateway to report the progress of a long upload, which network buffers would otherwise hide.
const progressHeader = "Kz-Progress"

const (
	// minReadRate is the read rate, in bytes per second, that is assumed for a peer that reports no progress.
	minReadRate = 64 << 10
	// minBlocked is how long a write must take to count as blocked by the peer.
	minBlocked = 250 * time.Millisecond
)

var errSilent = errors.New("peer silent")

// A pingRecord records the last ping that was sent to a silent peer.
type pingRecord struct {
	silentSince int64 // when the silence began, as time since Conn.born
	sent        time.Time
}

// noteReceived records that bytes have arrived.
func (c *Conn) noteReceived() {
	c.noteLife()
	c.unread.Store(c.unsent.Load())
}

// notePartialRecord records that part of a TLS record has arrived, which postpones the keepalive timeout. It does not
// postpone the next ping, because the peer needs pings to see that the client is alive.
func (c *Conn) notePartialRecord() {
	c.lastPart.Store(int64(time.Since(c.born)))
	c.clearSuspicion()
}

func (c *Conn) noteLife() {
	c.lastLife.Store(int64(time.Since(c.born)))
	c.clearSuspicion()
}

func (c *Conn) clearSuspicion() {
	if cancel := c.suspicion.Load(); cancel != nil && c.suspicion.CompareAndSwap(cancel, nil) {
		(*cancel)()
	}
}

// keepalive is the keepalive goroutine. It pings a silent peer, responds to the peer's pings, and marks the connection
// as suspect when nothing moves.
func (c *Conn) keepalive() {
	t := time.NewTimer(max(c.o.Ping, 0))
	defer t.Stop()
	due := t.C
	if c.o.Ping < 0 {
		due = nil
	}
	var last pingRecord
	for {
		select {
		case <-c.done:
			return
		case <-due:
			t.Reset(c.check(&last))
		case <-c.controlDue:
			if c.isSendingControl.CompareAndSwap(false, true) {
				c.running.Go(c.sendControl)
			}
		}
	}
}

// check pings, suspects or fails the connection, depending on how long it has been silent. It returns the time until
// the next check.
func (c *Conn) check(last *pingRecord) time.Duration {
	left := c.pingIfSilent(last)
	if left > 0 {
		c.clearSuspicion()
		return left
	}
	if left += time.Duration(c.replaceTimeout.Load()); left <= 0 {
		c.lost(errSilent)
	} else if c.suspicion.Load() == nil {
		c.suspect()
	}
	return min(left, c.o.Ping)
}

// suspect tells the connection's owner that the connection may be dead. It sends the owner a context that is canceled
// if the peer shows a sign of life after all.
func (c *Conn) suspect() {
	silent, cancel := context.WithCancel(context.Background())
	c.suspicion.Store(&cancel)
	select {
	case <-c.suspicions:
	default:
	}
	c.suspicions <- silent
}

// pingIfSilent pings the peer once per period of silence. It returns the time until it should be called again, or 0 or
// less if the peer has timed out.
func (c *Conn) pingIfSilent(last *pingRecord) time.Duration {
	heard := c.lastLife.Load()
	silent := time.Since(c.born) - time.Duration(heard)
	heard = max(heard, c.lastPart.Load()) // pings go on while a TLS record arrives slowly
	switch {
	case c.hasSentClose.Load(): // no Ping may follow a Close frame, so only CloseTimeout applies
		return c.o.Ping
	case c.held.Load():
		// A resumable session must keep pinging, or the gateway would consider it absent.
		if c.isLink() {
			c.owesPing.Store(true)
			signal(c.controlDue)
		}
		return c.o.Ping
	case silent < c.o.Ping:
		return c.o.Ping - silent
	case last.silentSince != heard || last.sent.IsZero():
		*last = pingRecord{heard, time.Now()}
		c.owesPing.Store(true)
		signal(c.controlDue)
		return min(c.o.Ping, c.o.Pong)
	}
	sincePart := time.Since(c.born) - time.Duration(c.lastPart.Load())
	return max(c.pongTimeout()-time.Since(last.sent), c.o.Ping+c.o.Pong-sincePart)
}

// isLink reports whether c carries a resumable session, which alone waits for a replacement without a time limit.
func (c *Conn) isLink() bool { return c.replaceTimeout.Load() == math.MaxInt64 }

// pongTimeout returns how long the peer may take to respond to a ping, allowing for the data that it has to read first.
func (c *Conn) pongTimeout() time.Duration {
	return c.o.Pong + min(time.Duration(c.unread.Load()/minReadRate)*time.Second, time.Minute)
}

// pong queues the response to a ping, replacing any earlier one (RFC 6455 §5.5.3), so that the reader never waits for
// the writer.
func (c *Conn) pong(payload []byte) {
	select {
	case <-c.pongs:
	default:
	}
	c.pongs <- payload
	signal(c.controlDue)
}

// sendControl writes the pending Pong and Ping. The writes have no timeout, because they may be queued behind a long
// message, and only keepalive decides whether the peer is alive. Errors are ignored, because a failed write has already
// ended the connection.
func (c *Conn) sendControl() {
	select {
	case payload := <-c.pongs:
		_ = c.write(context.Background(), wsproto.OpPong, payload)
	default:
	}
	if c.owesPing.Swap(false) {
		_ = c.write(context.Background(), wsproto.OpPing, nil)
	}
	if c.isSendingControl.Store(false); len(c.pongs) > 0 || c.owesPing.Load() {
		signal(c.controlDue)
	}
}
