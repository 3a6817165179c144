//go:build darwin || dragonfly || freebsd || linux || openbsd

package engine

import (
	"syscall"

	"github.com/kzfast/kzfast/internal/util/checked"
)

// edgeTriggered makes the poller report each arrival once. The kernel need not
// check the sockets it has reported again with the next wait.
const edgeTriggered = true

// readsPerTurn bounds the reads of one event.
const readsPerTurn = 4

// A ReadSizer is a [Handler] that must keep what it is given, and may have little room.
// TLS still delivers whole records, and a carried conn ignores the size.
type ReadSizer interface {
	// ReadSize returns the size of the next read, from 1 to most.
	ReadSize(most int) int
}

func readSize(h Handler, most int) int {
	if s, ok := h.(ReadSizer); ok {
		return s.ReadSize(most)
	}
	return most
}

// read empties the socket. Events are edge-triggered, so it must: what is left
// behind is not reported again. A read that does not fill the buffer has emptied
// it, and whatever comes after is a new event, except a FIN that came with the
// bytes: ended says that the event told of one.
func (l *Loop) read(c *Conn, ended bool) {
	for i := range readsPerTurn {
		if c.flags&flagBulk != 0 && l.offerSplice(c, i == 0) {
			continue
		}
		size := readSize(c.topHandler(), len(l.buf))
		if n := l.readUpTo(c, size); n == 0 || n < size && !ended {
			return
		}
	}
	l.readLater(c)
}

// readLater reads c to its end in a turn of its own. Bytes that arrive until then
// are read in that turn too.
func (l *Loop) readLater(c *Conn) {
	if c.flags&flagReadLater != 0 {
		return
	}
	c.flags |= flagReadLater
	l.Post(func() { l.readDeferred(c) })
}

// readDeferred reads a conn that has flagReadLater.
func (l *Loop) readDeferred(c *Conn) {
	if c.loop.Load() != l {
		return
	}
	c.flags &^= flagReadLater
	if l.still {
		l.unread = append(l.unread, c)
		return
	}
	l.read(c, true)
}

// readOnce reads, delivers, and returns the number of bytes; 0 means that there is
// no more to read now.
func (l *Loop) readOnce(c *Conn) int { return l.readUpTo(c, len(l.buf)) }

func (l *Loop) readUpTo(c *Conn, size int) int {
	if c.isPausedWithoutInput() { // Only once: settling can read, and would never end if each attempt touched c again.
		c.flags |= flagReread
		c.touch()
	}
	if c.flags&flagNoRead != 0 {
		return 0
	}
	n, errno := sysRecv(int(c.fd), l.buf[:size])
	switch {
	case n > 0:
		l.portOf(c).bytesIn += int64(n)
		if c.flags&flagClosing != 0 {
			c.discarded(l.buf[:n])
			return n
		}
		if n >= minSplice {
			c.flags |= flagBulk
		}
		l.current = c
		if c.port() == 0 {
			l.noteAnswer(c)
		}
		c.handler.Data(l.buf[:n])
		if checked.Enabled {
			checked.Fill(l.buf[:n])
		}
		l.current = nil
		return n
	case errno == 0 && c.flags&flagUnheard != 0 && l.causes[c] != nil: // see sendFailed
		c.fail(l.causes[c])
	case errno == 0:
		l.peerEnded(c)
	case errno == syscall.EAGAIN || errno == syscall.EINTR:
	default:
		c.fail(errno)
	}
	return 0
}

// peerEnded delivers the peer's FIN.
func (l *Loop) peerEnded(c *Conn) {
	c.flags |= flagEOF
	c.touch()
	if c.flags&flagClosing == 0 {
		l.current = c
		c.handler.EOF()
		l.current = nil
	}
	if c.flags&(flagUnheard|flagClosing) == flagUnheard { // nothing can pass in either direction
		c.fail(syscall.EPIPE)
	}
}
