//go:build linux

package congestion

import (
	"crypto/tls"
	"errors"
	"net"
	"sync/atomic"
	"syscall"
	"time"
)

const (
	socketBufferBytes = 8 << 10 // Linux doubles it
	segmentBytes      = 2 << 10 // with the 64 KiB of loopback, so small a window would open only for probes
	readsPerSecond    = 20      // of an endpoint with a reading rate
	maxControlBytes   = 100     // a read of this size may be only a ping or an acknowledgement
)

// shrinkBuffers is the Control function of dialers and listeners. With small buffers, few bytes cause congestion, and the
// gateway soon sees each read in the TCP window.
func shrinkBuffers(_, _ string, c syscall.RawConn) error {
	var optionErr error
	err := c.Control(func(fd uintptr) {
		optionErr = errors.Join(
			syscall.SetsockoptInt(int(fd), syscall.SOL_SOCKET, syscall.SO_RCVBUF, socketBufferBytes),
			syscall.SetsockoptInt(int(fd), syscall.SOL_SOCKET, syscall.SO_SNDBUF, socketBufferBytes),
			syscall.SetsockoptInt(int(fd), syscall.IPPROTO_TCP, syscall.TCP_MAXSEG, segmentBytes),
		)
	})
	return errors.Join(err, optionErr)
}

// An activity is the time at which a script last made progress. Safe for any goroutine.
type activity struct{ latest atomic.Pointer[time.Time] }

func (a *activity) touch()              { a.latest.Store(new(time.Now())) }
func (a *activity) idle() time.Duration { return time.Since(*a.latest.Load()) }

// A pacedConn is a TCP connection that is read at a limited rate.
type pacedConn struct {
	net.Conn
	rate     int       // bytes per second; 0 is unlimited
	unpaid   int       // bytes read since the last sleep
	wakeAt   time.Time // when that sleep was meant to end
	activity *activity
}

func (c *pacedConn) Read(p []byte) (int, error) {
	if quantum := c.rate / readsPerSecond; quantum > 0 {
		if c.unpaid == quantum {
			c.sleep()
		}
		p = p[:min(len(p), quantum-c.unpaid)]
	}
	n, err := c.Conn.Read(p)
	c.unpaid += n
	if n > maxControlBytes {
		c.activity.touch()
	}
	return n, err
}

// sleep waits for the next quantum. It makes up for sleeps that overran, so that a busy machine does not lower the rate.
func (c *pacedConn) sleep() {
	if time.Since(c.wakeAt) > maxStall {
		c.wakeAt = time.Now()
	}
	c.wakeAt, c.unpaid = c.wakeAt.Add(time.Second/readsPerSecond), 0
	time.Sleep(time.Until(c.wakeAt))
}

// closeWrite half-closes a pacedConn, or TLS and the pacedConn below it.
func closeWrite(c net.Conn) error {
	if secure, ok := c.(*tls.Conn); ok {
		return errors.Join(secure.CloseWrite(), closeWrite(secure.NetConn()))
	}
	return c.(*pacedConn).Conn.(*net.TCPConn).CloseWrite()
}

// closeSocket closes c without a TLS alert, which could block.
func closeSocket(c net.Conn) {
	if secure, ok := c.(*tls.Conn); ok {
		c = secure.NetConn()
	}
	c.Close()
}
