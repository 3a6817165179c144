//go:build darwin || dragonfly || freebsd || linux || openbsd

package engine

import (
	"cmp"
	"errors"
	"io"
	"syscall"

	"github.com/kzfast/kzfast/internal/util/fileutil"
)

// SendFile sends up to n bytes of the regular file fd from offset, without copying them through the process. It queues
// nothing: when the socket is full, it sends less or nothing, Congested reports true, and Drained follows. The bytes should
// be in the page cache, or the loop waits for the disk.
//
// The error is [errors.ErrUnsupported] if the caller has to read and Write the bytes instead, and [io.ErrUnexpectedEOF]
// if the file ends at offset. A failure of the socket closes c later, as with Write. With n = 0, SendFile only tells
// whether it is supported.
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
	sent, errno := c.sendFile(l, fd, offset, n)
	c.countZeroCopy(l, sent)
	switch {
	case errno == syscall.EPIPE, errno == syscall.ECONNRESET, errno == syscall.ETIMEDOUT:
		c.fail(errno)
		return 0, nil
	case sent > 0 || errno == syscall.EAGAIN:
	case errno != 0: // the file or its file system is at fault, and a read will tell how
		return 0, errors.ErrUnsupported
	default:
		return 0, io.ErrUnexpectedEOF
	}
	if sent < n {
		c.awaitRoom(l)
	}
	return sent, nil
}

// sendFile sends what the socket takes; errno is that of its last call. A client that keeps up takes a file of moderate
// size under the usual bound on unsent bytes, which is then left alone.
func (c *Conn) sendFile(l *Loop, file int, offset int64, n int) (sent int, errno syscall.Errno) {
	socket, pipe, o := int(c.fd), &l.splicePipe, &l.engine.opts
	filled := c.mapIntoPipe(l, file, offset, n)
	n = cmp.Or(filled, n)
	sendRest := func() {
		var more int
		if filled > 0 {
			more, errno = sysSplice(pipe.r, socket, n-sent)
		} else {
			more, errno = sysSendFile(socket, file, offset+int64(sent), n-sent)
		}
		sent += more
	}
	if n <= o.KernelBuffer/2 {
		sendRest()
	}
	if sent < n && (errno == 0 || errno == syscall.EAGAIN) {
		sendInBulk(socket, n, o, sendRest)
	}
	if sent < filled { // the rest must not reach another conn
		pipe.close()
		pipe.state = splicePipeUnavailable // until its timer fires
	}
	return sent, errno
}

// mapIntoPipe fills the loop's pipe from the mapping of a memory file if the socket has room for all n bytes, which
// saves a tenth of the CPU time. Everything else is left to sendfile, as is a memory file where the loop has no ring: a
// seccomp filter may punish vmsplice too.
func (c *Conn) mapIntoPipe(l *Loop, file int, offset int64, n int) (filled int) {
	if content := fileutil.MemFileContent(file); l.batch.ring != nil && minSplice <= n && n <= c.spliceLimit(l) && offset+int64(n) <= int64(len(content)) {
		if sysHasSendRoom(int(c.fd), n) && l.splicePipe.open(l) {
			return sysVmsplice(l.splicePipe.w, content[offset:][:n])
		}
	}
	return 0
}

// SendFile reports [errors.ErrUnsupported]: the bytes have to be encrypted.
func (t *TLS) SendFile(int, int64, int) (int, error) { return 0, errors.ErrUnsupported }

// canBypassQueue reports whether bytes may go straight to the socket. If earlier ones are queued, Congested reports true
// from now on.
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

// awaitRoom makes c, which has nothing queued, report Congested until its socket is writable.
func (c *Conn) awaitRoom(l *Loop) {
	c.block(l)
	c.flags |= flagOver | flagReread // the poller has to look again, since no send has failed that an event would follow
}

// awaitsRoom reports whether nothing has been queued since awaitRoom.
func (c *Conn) awaitsRoom() bool { return c.flags&flagBlocked != 0 && c.Pending() == 0 }
