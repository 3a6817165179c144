//go:build darwin || dragonfly || freebsd || linux || openbsd

package engine

import (
	"errors"
	"io"
	"syscall"

	"github.com/kzfast/kzfast/internal/util/memfile"
)

// SendFile sends up to n bytes of the regular file fd from offset, without copying them through the process. It queues
// nothing: when the socket is full, it sends less or nothing, Over reports true, and Drained follows. The bytes should
// be in the page cache, or the loop waits for the disk.
//
// The error is [errors.ErrUnsupported] if the caller has to read and Write the bytes instead, and [io.ErrUnexpectedEOF]
// if the file ends at offset. A failure of the socket closes c later, as with Write. With n = 0, SendFile only tells whether it
// is supported.
func (c *Conn) SendFile(fd int, offset int64, n int) (sent int, err error) {
	if !hasZeroCopy || c.isCarried() {
		return 0, errors.ErrUnsupported
	}
	if n == 0 {
		return 0, nil
	}
	l := c.loop.Load()
	if c.Pending() > 0 && c.flags&flagBlocked == 0 { // the head of a response shares its packet with the first bytes
		head, errno := sysSendMore(int(c.fd), c.out.head())
		c.sent(l, head, c.out.n, errno)
	}
	if !c.canBypassQueue() {
		return 0, nil
	}
	var errno syscall.Errno
	sendInBulk(int(c.fd), n, &l.engine.opts, func() { sent, errno = c.sendFile(l, fd, offset, n) })
	switch {
	case errno == syscall.EPIPE, errno == syscall.ECONNRESET, errno == syscall.ETIMEDOUT:
		c.fail(errno)
		return 0, nil
	case errno != 0 && errno != syscall.EAGAIN: // the file or its file system is at fault, and a read will tell how
		return 0, errors.ErrUnsupported
	case errno == 0 && sent == 0:
		return 0, io.ErrUnexpectedEOF
	}
	c.countZeroCopy(l, sent)
	if sent < n {
		c.awaitRoom(l)
	}
	return sent, nil
}

// sendFile sends a memory file from its mapping if the socket has room for all n bytes, which saves a tenth of the CPU time.
// Everything else is left to sendfile, as is a memory file where the loop has no ring: a seccomp filter may punish vmsplice too.
func (c *Conn) sendFile(l *Loop, file int, offset int64, n int) (int, syscall.Errno) {
	socket, pipe, filled := int(c.fd), &l.splicePipe, 0
	if content := memfile.Content(file); l.batch.ring != nil && minSplice <= n && n <= c.spliceLimit(l) && offset+int64(n) <= int64(len(content)) {
		if room, _ := sysSendRoom(socket); n <= room.bytes && pipe.open(l) {
			filled = sysVmsplice(pipe.w, content[offset:][:n])
		}
	}
	if filled == 0 {
		return sysSendFile(socket, file, offset, n)
	}
	sent, errno := sysSplice(pipe.r, socket, filled)
	if sent < filled { // the rest must not reach another conn
		pipe.close()
		pipe.state = splicePipeUnavailable // until its timer fires
	}
	return sent, errno
}

// SendFile reports [errors.ErrUnsupported]: the bytes have to be encrypted.
func (t *TLS) SendFile(int, int64, int) (int, error) { return 0, errors.ErrUnsupported }

// canBypassQueue reports whether bytes may go straight to the socket. If earlier ones are queued, Over reports true from now on.
func (c *Conn) canBypassQueue() bool {
	if c.flags&(flagBlocked|flagNoWrite) == flagBlocked {
		c.flags |= flagOver
	}
	return c.flags&(flagBlocked|flagNoWrite|flagConnecting) == 0
}

// countZeroCopy is countSent for bytes that have bypassed the queue.
func (c *Conn) countZeroCopy(l *Loop, n int) {
	c.countSent(l, n)
	l.count.zeroCopyBytes += int64(n)
}

// awaitRoom makes c, which has nothing queued, report Over until its socket is writable.
func (c *Conn) awaitRoom(l *Loop) {
	c.block(l)
	c.flags |= flagOver | flagReread // the poller has to look again, since no send has failed that an event would follow
}

// awaitsRoom reports whether nothing has been queued since awaitRoom.
func (c *Conn) awaitsRoom() bool { return c.flags&flagBlocked != 0 && c.Pending() == 0 }
