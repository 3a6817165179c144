package udp

import (
	"errors"
	"net"
	"net/netip"
	"os"
	"sync"
	"sync/atomic"

	"golang.org/x/sys/unix"
)

// A Port is a UDP socket that one event loop reads, and on which all loops send. No call blocks. Unlike a [Socket], it
// is unknown to Go's netpoller, which would wake a thread for every datagram.
type Port struct {
	addr    netip.AddrPort
	scope   atomic.Pointer[groupScope]
	control []byte // belongs to the reader

	membership KeptMembership // belongs to the caller of Rejoin

	mu sync.RWMutex // held for reading during a system call, so that Close cannot free fd for another socket
	fd int          // -1 once the port is closed
}

// NewPort makes a Port of s, and closes s even if it fails.
func NewPort(s *Socket) (*Port, error) {
	defer s.Close()
	fd, err := duplicateFD(s.FD())
	if err != nil {
		return nil, err
	}
	p := &Port{addr: s.boundTo(), control: s.control, fd: fd}
	p.copyMembership(s)
	return p, nil
}

func (p *Port) copyMembership(s *Socket) {
	p.membership = s.Snapshot()
	p.scope.Store(s.scope.Load())
}

// Addr returns the address to which p is bound.
func (p *Port) Addr() netip.AddrPort { return p.addr }

// FD returns the descriptor, or -1 if p is closed.
func (p *Port) FD() int {
	p.mu.RLock()
	defer p.mu.RUnlock()
	return p.fd
}

// Receive reads one datagram into buf, or fails with EAGAIN if none is waiting. f is zero for a datagram that is meant
// for another multicast feed. Calls must not run concurrently.
func (p *Port) Receive(buf []byte) (n int, f Flow, err error) {
	p.mu.RLock()
	defer p.mu.RUnlock()
	return receiveFlow(p.fd, buf, p.control, p.scope.Load())
}

// Send sends one datagram. If f.Local cannot be used as the source, such as a floating IP that has moved to another
// host, the system chooses the source. Send is safe for any goroutine.
func (p *Port) Send(data []byte, f Flow) error {
	p.mu.RLock()
	defer p.mu.RUnlock()
	if f.Local.IsValid() {
		if err := sendMessage(p.fd, data, sourceControl(f.Local), f.Remote); err == nil || errors.Is(err, unix.EAGAIN) {
			return err
		}
	}
	return sendMessage(p.fd, data, nil, f.Remote)
}

// Rejoin is [Socket.Rejoin]. It does nothing if p is closed.
func (p *Port) Rejoin(host *Host, group netip.Addr, name string) error {
	if !group.Unmap().IsMulticast() {
		return nil
	}
	s, err := p.socket()
	if s == nil {
		return err
	}
	defer s.Close()
	s.Restore(p.membership, group, name)
	err = s.Rejoin(host, group, name)
	p.copyMembership(s)
	return err
}

// socket returns a Socket for the same kernel socket, or nil and no error if p is closed.
func (p *Port) socket() (*Socket, error) {
	p.mu.RLock()
	fd, err := duplicateFD(p.fd)
	isClosed := p.fd < 0
	p.mu.RUnlock()
	switch {
	case isClosed:
		return nil, nil
	case err != nil:
		return nil, err
	}
	return Inherit(fd)
}

// Snapshot is [Socket.Snapshot].
func (p *Port) Snapshot() KeptMembership { return p.membership }

// Close closes the socket, which no poller may watch any more. Close is safe for any goroutine.
func (p *Port) Close() error {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.fd < 0 {
		return net.ErrClosed
	}
	err := unix.Close(p.fd)
	p.fd = -1
	return os.NewSyscallError("close", err)
}
