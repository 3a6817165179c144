//go:build darwin || dragonfly || freebsd || linux || openbsd

package engine

import (
	"errors"
	"io"
	"syscall"
)

// SendFile sends up to n bytes of the regular file fd from offset, without copying them through the process. It queues
// nothing: when the socket is full, it sends less or nothing, Over reports true, and Drained follows. The bytes should
// be in the page cache, or the loop waits for the disk.
//
// The error is [errors.ErrUnsupported] if the caller has to read and Write the bytes instead, and [io.ErrUnexpectedEOF]
// if the file ends at offset. A failure of the socket closes c later, as with Write.
func (c *Conn) SendFile(fd int, offset int64, n int) (sent int, err error) {
	if !canSendFile || c.isCarried() {
		return 0, errors.ErrUnsupported
	}
	l := c.loop.Load()
	if c.out != nil && c.flags&flagBlocked == 0 {
		c.flush(l)
	}
	if c.flags&flagNoWrite != 0 {
		return 0, nil
	}
	if c.flags&flagBlocked != 0 {
		c.flags |= flagOver
		return 0, nil
	}
	sent, errno := sysSendFile(int(c.fd), fd, offset, n)
	switch {
	case errno == syscall.EAGAIN:
		c.block(l)
		c.flags |= flagOver
	case errno == syscall.EPIPE, errno == syscall.ECONNRESET, errno == syscall.ETIMEDOUT:
		c.fail(errno)
	case errno != 0: // the file or its file system is at fault, and a read will tell how
		return 0, errors.ErrUnsupported
	case sent == 0:
		return 0, io.ErrUnexpectedEOF
	default:
		l.portOf(c).bytesOut += int64(sent)
		c.flags |= flagAdvanced
	}
	return sent, nil
}

// SendFile reports [errors.ErrUnsupported]: the bytes have to be encrypted.
func (t *TLS) SendFile(int, int64, int) (int, error) { return 0, errors.ErrUnsupported }

// awaitsRoom reports whether [Conn.SendFile] has found the socket full, and nothing has been queued since.
func (c *Conn) awaitsRoom() bool { return c.flags&flagBlocked != 0 && c.Pending() == 0 }
