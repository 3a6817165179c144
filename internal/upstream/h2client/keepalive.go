package h2client

import (
	"errors"
	"fmt"
	"os"
	"time"

	"github.com/kzfast/kzfast/internal/httpproto/http2"
	"github.com/kzfast/kzfast/internal/session"
)

// The kernel of a frozen server still answers TCP keepalive probes, so only an HTTP/2 PING can tell a frozen server
// from an idle one. PINGs are sent sparingly and only during a call, because gRPC servers disconnect a client that
// pings too often or between calls.

const (
	// permittedPingInterval is the shortest interval that gRPC servers permit by default.
	permittedPingInterval = 5 * time.Minute
	// pingChecks is the number of consecutive timers into which the ping timeout is split. A stall of our own event
	// loop then uses up only one of them, and is not mistaken for a dead server.
	pingChecks = 4
)

// The errors with which keepalive pings end a connection.
var (
	ErrPingTimeout  = fmt.Errorf("it has not answered a keepalive ping: %w", os.ErrDeadlineExceeded)
	ErrTooManyPings = errors.New("it permits fewer keepalive pings (too_many_pings)")
)

// keepalive tracks the PINGs with which a connection checks that its server is alive.
type keepalive struct {
	stopTimer  func()        // cancels the keepalive timer; nil while none is set
	readAt     time.Time     // when the server last sent anything
	interval   time.Duration // the ping interval in effect when the latest PING was sent
	checksLeft int           // timers left until the PING times out; 0 if none is outstanding
	mark       int64         // the socket's send progress at the latest check, from Backlog
}

func (k *keepalive) stop() {
	if k.stopTimer != nil {
		k.stopTimer()
		k.stopTimer = nil
	}
}

func (k *keepalive) isUnanswered() bool { return k.checksLeft > 0 }

// noteAlive records that the server has sent data. Any data counts as the response to an outstanding PING.
func (c *Conn) noteAlive() {
	k := &c.keepalive
	if k.readAt = c.o.Loop.RunTime(); k.isUnanswered() {
		k.checksLeft = 0
		k.stop()
		c.startKeepalive()
	}
}

func (c *Conn) pingInterval() time.Duration {
	return max(c.o.PingInterval, c.o.Scratch.minPingInterval)
}

// untilPing returns the time until the next PING is due. It adds one tick, since the loop's clock may lag by that much.
func (c *Conn) untilPing() time.Duration {
	return c.pingInterval() + session.Tick - c.o.Loop.RunTime().Sub(c.keepalive.readAt)
}

// startKeepalive sets the timer for the next PING. The timer outlives the call, so most calls need not set one.
func (c *Conn) startKeepalive() {
	if c.o.PingInterval > 0 && c.keepalive.stopTimer == nil {
		c.keepalive.stopTimer = c.o.Loop.After(max(c.untilPing(), session.Tick), c.onKeepaliveTimer)
	}
}

func (c *Conn) onKeepaliveTimer() {
	k := &c.keepalive
	switch k.stopTimer = nil; {
	case k.isUnanswered():
		k.checksLeft--
		c.awaitPingAck()
	case c.call.id == 0 || !c.isReceiving(c.call.id):
	case c.untilPing() > 0:
		c.startKeepalive()
	default:
		c.send(append(http2.Header{Length: 8, Type: http2.Ping}.Append(c.frames()), make([]byte, 8)...))
		k.interval, k.checksLeft = c.pingInterval(), pingChecks
		c.awaitPingAck()
	}
}

// awaitPingAck sets the timer for the next check, or ends the connection after the last.
func (c *Conn) awaitPingAck() {
	k := &c.keepalive
	mark, isBehind := c.Backlog()
	if isBehind && mark > k.mark { // the PING may be queued behind an upload that is making progress
		k.checksLeft = pingChecks
	}
	if k.mark = mark; k.checksLeft > 0 {
		k.stopTimer = c.o.Loop.After(c.o.PingTimeout/pingChecks, c.onKeepaliveTimer)
		return
	}
	c.isClosed = true
	c.Transport.Abort() // unlike c.Abort, this keeps the undelivered part of the response
	c.end(ErrPingTimeout)
}

// onTooManyPings handles a server's complaint about too many PINGs. It lengthens the ping interval of all connections
// that share the [Scratch], so that the server does not close them too.
func (c *Conn) onTooManyPings() error {
	s := c.o.Scratch
	s.minPingInterval = max(s.minPingInterval, 2*c.keepalive.interval, permittedPingInterval)
	return ErrTooManyPings
}
