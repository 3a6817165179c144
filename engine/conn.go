//go:build darwin || dragonfly || freebsd || linux || openbsd

package engine

import (
	"math"
	"net/netip"
	"sync/atomic"
	"time"

	"golang.org/x/sys/unix"

	"github.com/kzfast/kzfast/internal/transport"
)

// A Handler is told what happens on one conn. All methods run on the conn's loop,
// never while a method of the conn is on the stack. A panic costs the conn: it is reset,
// Closed gets a [*PanicError], the stack is logged and counted.
type Handler = transport.Handler

// Connected is implemented by handlers of dialled conns that want to know when the
// connection is established.
type Connected interface{ Connected() }

// Moved is implemented by handlers that want to know, on the new loop and before
// anything else arrives there, that Conn.Move has happened.
type Moved interface{ Moved(l *Loop) }

type flags uint32

const (
	flagDirty      flags = 1 << iota // in the loop's list of conns to settle
	flagBlocked                      // bytes are queued until the socket is writable
	flagOver                         // the queue has been above HighWater, Drained is owed
	flagPaused                       // Pause was called
	flagReread                       // an event was not acted on, so the poller has to report the socket again
	flagReadLater                    // a turn to read in is posted
	flagEOF                          // the peer's FIN was read
	flagConnecting                   // dialled, not yet connected
	flagHalfClose                    // FIN follows the queue
	flagClosing                      // Close was called
	flagNoLinger                     // CloseFast was called
	flagFinSent                      // our FIN is out
	flagDead                         // the fd is closed or given away
	flagMoving                       // Move was called in this turn
	flagReadOn                       // read interest is registered
	flagWriteOn                      // write interest is registered
	flagSilent                       // Closed is not to be called

	// Seven bits have the number of the conn's port; see ports.
	portShift = 17
	maxPorts  = 128

	flagNoWrite = flagDead | flagClosing | flagHalfClose
	flagNoRead  = flagDead | flagEOF | flagPaused | flagConnecting | flagMoving
)

// The bits above the port are about sending, and how a conn ends.
const (
	flagTracked  flags = 1 << (24 + iota) // in Loop.tracked
	flagAdvanced                          // the kernel has taken bytes since the last sweep
	flagHeard                             // input was discarded since the last sweep
	flagAwaited                           // Sending has reported true
	flagSlow                              // the peer has been behind at two sweeps in a row
	flagUnheard                           // the peer has closed its socket, and writes are dropped
	flagBatched                           // in the loop's batch
	flagBulk                              // input arrives in large pieces, which a Splicer may pass on unread
)

// A Conn is one socket on one loop. It is one cache line, and holds no buffer
// while nothing is queued. Methods run on its loop, unless they say otherwise;
// after Closed they do nothing.
type Conn struct {
	transport.Defaults
	loop    atomic.Pointer[Loop] // atomic only for the table's look-ups on other loops
	handler Handler
	out     *outbound // gathered or queued bytes, nil when there are none
	timer   link[Conn]
	due     uint32 // tick of the timer
	fd      int32
	flags   flags
	limit   uint16 // in limitUnit bytes, 0 = engine's
	high    uint16 // in highUnit bytes, 0 = engine's
}

func (c *Conn) wheelLink() *link[Conn] { return &c.timer }
func (c *Conn) wheelDue() uint32       { return c.due }

// Loop returns the loop that owns c.
func (c *Conn) Loop() *Loop { return c.loop.Load() }

// SetHandler makes h the receiver of everything that happens on c from now on.
func (c *Conn) SetHandler(h Handler) { c.handler = h }

// Limits of a single conn are kept in coarse units, so that a conn stays one cache
// line.
const (
	limitUnit = 64 << 10
	highUnit  = 256
)

// SetLimit sets the number of queued bytes above which c is reset with
// [ErrSlowConsumer], rounded up to 64 KiB and at most 4 GiB; 0 means Options.Limit.
func (c *Conn) SetLimit(n int) { c.limit = units(n, limitUnit) }

// SetHighWater sets the number of queued bytes above which Congested reports true,
// rounded up to 256 and at most 16 MiB; half of it is the low-water mark. 0 means
// Options.HighWater and Options.LowWater.
func (c *Conn) SetHighWater(n int) { c.high = units(n, highUnit) }

func units(n, unit int) uint16 {
	return uint16(min((max(n, 0)+unit-1)/unit, math.MaxUint16))
}

func (c *Conn) highWater() int {
	if c.high > 0 {
		return int(c.high) * highUnit
	}
	return c.loop.Load().engine.opts.HighWater
}

func (c *Conn) lowWater() int {
	if c.high > 0 {
		return int(c.high) * highUnit / 2
	}
	return c.loop.Load().engine.opts.LowWater
}

// Pending returns the number of written bytes that the kernel has not taken yet.
func (c *Conn) Pending() int {
	if c.out == nil {
		return 0
	}
	return c.out.n
}

// Congested reports that the queue has been above HighWater and has not yet fallen
// to LowWater. A producer that sees it stops and waits for Drained.
func (c *Conn) Congested() bool { return c.flags&flagOver != 0 }

// HasEOF reports whether the handler has been told of the peer's FIN.
func (c *Conn) HasEOF() bool { return c.flags&flagEOF != 0 }

// DeliversWholeReads reports true for a socket. A carrier may find many pieces for c in one read of its own.
func (c *Conn) DeliversWholeReads() bool { return !c.isCarried() }

// Pause stops reading at the end of the present turn: no Data and no EOF come until
// Resume, and the peer soon has to stop sending. Pausing a paused conn does
// nothing.
func (c *Conn) Pause() {
	if c.flags&flagClosing != 0 {
		return
	}
	c.flags |= flagPaused
	c.touch()
}

// Resume undoes Pause. Bytes that have arrived meanwhile are delivered in a later
// turn.
func (c *Conn) Resume() {
	if c.flags&flagPaused == 0 {
		return
	}
	c.flags &^= flagPaused
	c.touch()
}

// SetTimeout makes Timeout fire once after d, replacing an earlier setting; d <= 0
// disarms. Resolution is 100 ms and it never fires early. O(1), no allocation; setting
// a later time on an armed timer, as after each message, is one store.
func (c *Conn) SetTimeout(d time.Duration) {
	if c.flags&(flagDead|flagClosing) == 0 {
		c.setTimer(d)
	}
}

func (c *Conn) setTimer(d time.Duration) {
	l := c.loop.Load()
	if d <= 0 {
		l.wheel.disarm(c)
		return
	}
	now := l.engine.now()
	due := now + ticks(d)
	if c.timer.next != nil {
		if due >= c.due {
			c.due = due
			return
		}
		l.wheel.disarm(c)
	}
	c.due = due
	l.wakeAt(l.wheel.arm(c, now))
}

// Control calls fn with the socket, to set options. fn must not close or keep the fd.
func (c *Conn) Control(fn func(fd int) error) error {
	if c.fd < 0 {
		return ErrClosed
	}
	return fn(int(c.fd))
}

// LocalAddr asks the kernel for our end's address, zero when it has none. That of a conn that
// came through a pipe is the pipe's.
func (c *Conn) LocalAddr() netip.AddrPort {
	if c.flags&flagDead != 0 {
		return netip.AddrPort{}
	}
	if c.isCarried() {
		return c.RemoteAddr()
	}
	return c.orPipe(sysLocal(int(c.fd)))
}

// RemoteAddr returns the peer's address, zero when it has none or c has ended. Only
// Linux still knows it after a reset. That of a conn that came through a pipe is the pipe's.
// A conn that has failed knows its peer until Closed returns.
func (c *Conn) RemoteAddr() netip.AddrPort {
	if c.flags&flagDead != 0 {
		return c.Loop().lostPeers[c]
	}
	if c.isCarried() {
		return c.Loop().carriedOf(c).by.Addr()
	}
	if addr, ok := c.Loop().arrivals.peer(c); ok {
		return addr
	}
	addr := c.orPipe(sysPeer(int(c.fd)))
	if !addr.IsValid() && c.port() == 0 {
		addr = c.Loop().engine.unixPeer(int(c.fd))
	}
	if !addr.IsValid() && c.flags&flagConnecting == 0 {
		return sysFormerPeer(int(c.fd))
	}
	return addr
}

// socketName returns the address that get, which is [unix.Getpeername] or [unix.Getsockname], reports for fd, with the
// name of its zone.
func socketName(fd int, get func(int) (unix.Sockaddr, error)) netip.AddrPort {
	sa, err := get(fd)
	if err != nil {
		return netip.AddrPort{}
	}
	return addrPort(sa)
}

// touch puts c on its loop's list of conns to settle at the end of the turn.
func (c *Conn) touch() {
	if c.flags&flagDirty == 0 {
		c.flags |= flagDirty
		l := c.loop.Load()
		l.dirty = append(l.dirty, c)
	}
}
