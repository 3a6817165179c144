//go:build linux

package endings

import (
	"context"
	"errors"
	"net"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

const (
	socketBufferBytes = 8 << 10 // Linux doubles it
	segmentBytes      = 2 << 10 // with the 64 KiB of loopback, so small a window would open only for probes
	readsPerSecond    = 10
)

// shrinkBuffers is the Control function of dialers and listeners. It keeps what a peer has not read at the gateway.
func shrinkBuffers(_, _ string, c syscall.RawConn) error {
	return control(c, func(fd int) error {
		return errors.Join(
			unix.SetsockoptInt(fd, unix.SOL_SOCKET, unix.SO_RCVBUF, socketBufferBytes),
			unix.SetsockoptInt(fd, unix.SOL_SOCKET, unix.SO_SNDBUF, socketBufferBytes),
			unix.SetsockoptInt(fd, unix.IPPROTO_TCP, unix.TCP_MAXSEG, segmentBytes),
		)
	})
}

func control(c syscall.RawConn, set func(fd int) error) error {
	var setErr error
	err := c.Control(func(fd uintptr) { setErr = set(int(fd)) })
	return errors.Join(err, setErr)
}

// A socket is a TCP connection that can be read slowly.
type socket struct {
	*net.TCPConn
	bytesPerSecond int // 0 is unlimited
	nextRead       time.Time
}

func dialSocket(ctx context.Context, addr string) (*socket, error) {
	c, err := (&net.Dialer{Control: shrinkBuffers, KeepAlive: -1}).DialContext(ctx, "tcp4", addr)
	if err != nil {
		return nil, err
	}
	return &socket{TCPConn: c.(*net.TCPConn)}, nil
}

// Read makes up for sleeps that overran, so that a busy machine does not lower the rate.
func (s *socket) Read(p []byte) (int, error) {
	if s.bytesPerSecond == 0 {
		return s.TCPConn.Read(p)
	}
	if time.Since(s.nextRead) > time.Second {
		s.nextRead = time.Now()
	}
	time.Sleep(time.Until(s.nextRead))
	n, err := s.TCPConn.Read(p[:min(len(p), s.bytesPerSecond/readsPerSecond)])
	s.nextRead = s.nextRead.Add(time.Duration(n) * time.Second / time.Duration(s.bytesPerSecond))
	return n, err
}

// dropPackets makes the kernel discard all that arrives for the socket, as if its host had lost power.
func (s *socket) dropPackets() error {
	raw, err := s.SyscallConn()
	if err != nil {
		return err
	}
	dropAll := &unix.SockFprog{Len: 1, Filter: &unix.SockFilter{Code: unix.BPF_RET | unix.BPF_K}}
	return control(raw, func(fd int) error {
		return unix.SetsockoptSockFprog(fd, unix.SOL_SOCKET, unix.SO_ATTACH_FILTER, dropAll)
	})
}
