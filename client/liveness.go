package client

import (
	"context"
	"errors"
	"math"
	"time"

	"github.com/kzfast/kzfast/wsproto"
)

// This file decides when a connection is dead. Bytes that move in either direction are a sign of life. A connection that
// shows none is only suspected, and stays in use for as long as its owner allows for a replacement.

// progressHeader asks a gateway to report the progress of a long upload, which the buffers on the way hide.
const progressHeader = "Kz-Progress"

const (
	// slowest is how many bytes a peer that reports no progress is assumed to read in a second.
	slowest = 64 << 10
	// minBlocked is the duration from which a write is taken to have waited for the peer to make room.
	minBlocked = 250 * time.Millisecond
)

var errSilent = errors.New("peer silent")

// A pulse is the last ping that we sent into a silence.
type pulse struct {
	heard int64 // when the silence began
	sent  time.Time
}

// heard notes that bytes have arrived.
func (c *Conn) heard() {
	c.noteLife()
	c.unread.Store(c.unsent.Load())
}

// heardPart notes that a part of a TLS record has arrived. That postpones the verdict but not the ping, which shows the peer
// that we are alive.
func (c *Conn) heardPart() {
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

// keep pings a silent peer, answers its pings, and suspects the connection when nothing moves.
func (c *Conn) keep() {
	t := time.NewTimer(max(c.o.Ping, 0))
	defer t.Stop()
	due := t.C
	if c.o.Ping < 0 {
		due = nil
	}
	var last pulse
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

// check acts on the silence so far, and returns when to check again.
func (c *Conn) check(last *pulse) time.Duration {
	left := c.listen(last)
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

// suspect hands the owner a context that ends with the next sign of life.
func (c *Conn) suspect() {
	silent, cancel := context.WithCancel(context.Background())
	c.suspicion.Store(&cancel)
	select {
	case <-c.suspicions:
	default:
	}
	c.suspicions <- silent
}

// listen pings the peer once per silence and returns when to listen again, 0 or
// less when the silence has lasted too long.
func (c *Conn) listen(last *pulse) time.Duration {
	heard := c.lastLife.Load()
	silent := time.Since(c.born) - time.Duration(heard)
	heard = max(heard, c.lastPart.Load()) // pings go on while a TLS record arrives slowly
	switch {
	case c.hasSentClose.Load(): // no Ping may follow, so silence means nothing; CloseTimeout applies
		return c.o.Ping
	case c.held.Load():
		if c.replaceTimeout.Load() == math.MaxInt64 { // the gateway would take the silence of a session for an absence
			c.owesPing.Store(true)
			signal(c.controlDue)
		}
		return c.o.Ping
	case silent < c.o.Ping:
		return c.o.Ping - silent
	case last.heard != heard || last.sent.IsZero():
		*last = pulse{heard, time.Now()}
		c.owesPing.Store(true)
		signal(c.controlDue)
		return min(c.o.Ping, c.o.Pong)
	}
	sincePart := time.Since(c.born) - time.Duration(c.lastPart.Load())
	return max(c.patience()-time.Since(last.sent), c.o.Ping+c.o.Pong-sincePart)
}

// patience is how long the peer may take to answer, behind what it was sent
// before.
func (c *Conn) patience() time.Duration {
	return c.o.Pong + min(time.Duration(c.unread.Load()/slowest)*time.Second, time.Minute)
}

// pong leaves a ping to be answered, in place of an earlier one
// (RFC 6455 §5.5.3): the reader must not wait for the writer.
func (c *Conn) pong(payload []byte) {
	select {
	case <-c.pongs:
	default:
	}
	c.pongs <- payload
	signal(c.controlDue)
}

// sendControl writes the Pong and the Ping that are owed. Behind a long message they may wait for any time, and only keep
// decides whether the peer lives. A write that fails has ended the connection.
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
