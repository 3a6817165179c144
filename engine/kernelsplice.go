//go:build darwin || dragonfly || freebsd || linux || openbsd

package engine

import (
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

// Bulk data passes from socket to socket by splice(2), through a pipe. A piece is only as large as its destination has
// room for, and leaves the pipe within the same call. So a loop needs one pipe, no conn holds one, and neither the send
// queue budget nor a snapshot has to know of it.
//
//	source ──splice──▶ pipe ──splice──▶ destination
//	                     └──read──▶ send queue, if the kernel takes less after all
//
// Larger pieces save wake-ups, but a reader that stalls leaves its last piece in the kernel. So a piece exceeds the usual
// size only by what the reader's receive window has room for. The reader's host takes those bytes even if its program
// never reads again.

const (
	// minSplice is the size in bytes from which the six system calls of a splice cost less than two copies.
	minSplice = 32 << 10
	// usualSplice is the largest piece for a reader whose receive window is closed, and the least capacity of a pipe. Half
	// of it costs a tenth more CPU time.
	usualSplice = 512 << 10
	// largePipe is the capacity of a pipe where the kernel grants it. It is the default of fs.pipe-max-size.
	largePipe = 1 << 20
	// maxLargePipes is the most loops that an engine with large pipes may have. They take half of the default of
	// fs.pipe-user-pages-soft, which all processes of a user share.
	maxLargePipes = 32
	// splicePipeLife is how long a loop keeps its pipe, or does without one that it could not get.
	splicePipeLife = time.Second
)

// A Splicer is a [Handler] that passes its input on unchanged. While that arrives in large pieces, Splice is called
// before each read. It may give the socket fd to [Conn.SpliceFrom], and returns the result. Data gets whatever is not
// moved.
type Splicer interface{ Splice(fd int) (moved int) }

// offerSplice lets the handler of c splice, and reports whether it has. Input that comes in small pieces is read again.
func (l *Loop) offerSplice(c *Conn, isFirstRead bool) bool {
	moved := 0
	if h, ok := c.handler.(Splicer); ok && c.flags&(flagNoRead|flagClosing) == 0 {
		l.current = c
		moved = h.Splice(int(c.fd))
		l.current = nil
	}
	if isFirstRead && moved < minSplice && c.flags&flagPaused == 0 {
		c.flags &^= flagBulk
	}
	return moved > 0
}

// SpliceFrom moves up to n bytes to c from the socket fd, which a [Splicer] on the same loop has been given, without
// copying them through the process. They follow what has been written, and failures are as for Write.
//
// It moves nothing if the source has nothing, if splicing does not pay or is not possible, or if the socket of c is
// full. In the last case Congested reports true, and Drained follows.
func (c *Conn) SpliceFrom(fd, n int) (moved int) {
	l := c.loop.Load()
	usual := c.spliceLimit(l)
	n = min(n, usual+usual*3/4, c.queueLimit(l)) // with an eighth that is still unsent, 7/4 of a half fills Options.KernelBuffer
	if !hasZeroCopy || c.fd < 0 || n < minSplice || l.room(c, n, n) != nil || !l.splicePipe.open(l) {
		return 0
	}
	if c.out != nil && c.flags&flagBlocked == 0 {
		c.flush(l)
	}
	if !c.canBypassQueue() {
		return 0
	}
	room, errno := sysSendRoom(int(c.fd))
	switch {
	case errno != 0:
		return 0
	case !room.writable:
		c.awaitRoom(l)
		return 0
	}
	if n = min(n, max(room.bytes, minSplice)); n > usual {
		n = min(n, usual+max(sysPeerWindow(int(c.fd))-room.queued, 0))
	}
	moved = l.splicePipe.fill(l, l.engine.table.get(fd), n)
	if moved > 0 {
		l.splicePipe.empty(l, c, moved, room)
		l.parking.noteSplice()
	}
	return moved
}

// SpliceFrom moves nothing: the bytes have to be encrypted.
func (t *TLS) SpliceFrom(int, int) int { return 0 }

// spliceLimit is the size of the largest piece that any reader may get. It has to fit into the kernel's buffer beside what
// is unsent there, and at worst into the send queue.
func (c *Conn) spliceLimit(l *Loop) int {
	n := min(usualSplice, c.queueLimit(l))
	if bound := l.engine.opts.KernelBuffer; bound > 0 {
		return min(n, bound/2)
	}
	return n
}

// A sendRoom is the state of a socket before a splice.
type sendRoom struct {
	writable bool // the poller would say so
	bytes    int  // free in the send buffer
	queued   int  // in use there: bytes that are unsent or unacknowledged, and the kernel's overhead
	sawFIN   bool // the peer has ended its direction
}

// A splicePipe is the pipe of a loop. It is empty between two calls of [Conn.SpliceFrom] or [Conn.SendFile].
type splicePipe struct {
	r, w  int
	state splicePipeState
}

type splicePipeState uint8

const (
	splicePipeClosed splicePipeState = iota
	splicePipeOpen
	splicePipeUnavailable
)

// open reports whether there is a pipe. Pipes count towards a quota of the user, so only a loop that splices has one.
func (p *splicePipe) open(l *Loop) bool {
	if p.state == splicePipeClosed {
		p.state = splicePipeUnavailable
		if r, w, ok := sysSplicePipe(usualSplice); ok {
			*p = splicePipe{r, w, splicePipeOpen}
			if len(l.engine.loop) <= maxLargePipes {
				_ = sysResizePipe(r, largePipe) // if the kernel refuses, pieces end where the pipe is full
			}
		}
		l.After(splicePipeLife, p.close)
	}
	return p.state == splicePipeOpen
}

// fill moves up to n bytes into the pipe. It leaves a FIN to the next read: splice also returns 0 in front of urgent
// data.
func (p *splicePipe) fill(l *Loop, from *Conn, n int) int {
	n, errno := sysSplice(int(from.fd), p.w, n)
	if isSocketError(errno) {
		from.fail(errno)
	}
	l.portOf(from).bytesIn += int64(n)
	return n
}

// empty gives the n bytes in the pipe to a conn.
func (p *splicePipe) empty(l *Loop, to *Conn, n int, before sendRoom) {
	var errno syscall.Errno
	sendInBulk(int(to.fd), n, &l.engine.opts, func() {
		for sent := 1; n > 0 && sent > 0; n -= sent {
			sent, errno = sysSplice(p.r, int(to.fd), n)
			to.countZeroCopy(l, sent)
		}
	})
	if errno == syscall.EPIPE && !before.sawFIN { // a splice that is reset halfway consumes the error, and returns a count
		errno = syscall.ECONNRESET
	}
	if isSocketError(errno) {
		to.sendFailed(l, errno)
	}
	for n > 0 {
		read, err := unix.Read(p.r, l.buf)
		if err != nil { // its bytes must not reach another conn
			to.fail(err)
			p.close()
			return
		}
		to.Send(l.buf[:read])
		n -= read
	}
}

// isSocketError reports whether the result of a splice tells of a broken connection. EINVAL says that a socket of this
// kind cannot be spliced.
func isSocketError(errno syscall.Errno) bool {
	return errno != 0 && errno != syscall.EAGAIN && errno != syscall.EINVAL
}

func (p *splicePipe) close() {
	if p.state == splicePipeOpen {
		sysClose(p.r)
		sysClose(p.w)
	}
	p.state = splicePipeClosed
}
