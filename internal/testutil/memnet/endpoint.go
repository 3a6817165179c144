package memnet

import (
	"io"
	"net"
	"os"
	"sync"
	"syscall"
	"time"

	"github.com/hashicorp/memberlist"
)

// Attach binds addr.
func (n *Network) Attach(addr string) *Endpoint {
	h := &Endpoint{
		net: n, addr: addr, packets: make(chan *memberlist.Packet), streams: make(chan net.Conn),
		conns: make(map[*conn]bool), done: make(chan struct{}),
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	n.hosts[addr] = h
	return h
}

// An Endpoint is a bound TCP and UDP port. It is a [memberlist.Transport] and a [net.Listener].
type Endpoint struct {
	net     *Network
	addr    string
	packets chan *memberlist.Packet
	streams chan net.Conn
	done    chan struct{}

	mu    sync.Mutex
	down  bool
	conns map[*conn]bool
}

// FinalAdvertiseAddr implements [memberlist.Transport].
func (h *Endpoint) FinalAdvertiseAddr(ip string, port int) (net.IP, int, error) {
	return net.ParseIP(ip), port, nil
}

// WriteTo implements [memberlist.Transport].
func (h *Endpoint) WriteTo(b []byte, addr string) (time.Time, error) {
	now := time.Now()
	cut, _ := h.net.isCut(h.addr, addr)
	to := h.net.host(addr)
	if cut || to == nil || h.net.udpBlocked() || h.net.lost() || h.isDown() {
		return now, nil
	}
	p := &memberlist.Packet{Buf: append([]byte(nil), b...), From: address(h.addr)}
	time.AfterFunc(h.net.lag(), func() {
		p.Timestamp = time.Now()
		select {
		case to.packets <- p:
		case <-to.done:
		}
	})
	return now, nil
}

func (h *Endpoint) isDown() bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.down
}

// PacketCh implements [memberlist.Transport].
func (h *Endpoint) PacketCh() <-chan *memberlist.Packet { return h.packets }

// StreamCh implements [memberlist.Transport].
func (h *Endpoint) StreamCh() <-chan net.Conn { return h.streams }

// DialTimeout connects to addr. Across a cut it retries once a second, as a kernel resends its SYN.
func (h *Endpoint) DialTimeout(addr string, timeout time.Duration) (net.Conn, error) {
	limit := time.Now().Add(timeout)
	for {
		there, _ := h.net.isCut(h.addr, addr)
		back, _ := h.net.isCut(addr, h.addr)
		if !there && !back {
			break
		}
		wait := min(time.Second, time.Until(limit))
		if wait <= 0 {
			return nil, &net.OpError{Op: "dial", Net: "tcp", Err: os.ErrDeadlineExceeded}
		}
		select {
		case <-time.After(wait):
		case <-h.done:
			return nil, net.ErrClosed
		}
	}
	if h.net.lost() {
		time.Sleep(min(time.Second, time.Until(limit)))
	}
	time.Sleep(h.net.lag())
	to := h.net.host(addr)
	if to == nil {
		return nil, &net.OpError{Op: "dial", Net: "tcp", Err: os.NewSyscallError("connect", syscall.ECONNREFUSED)}
	}
	ab, ba := newPipe(), newPipe()
	mine := &conn{host: h, in: ba, out: ab, peer: addr}
	theirs := &conn{host: to, in: ab, out: ba, peer: h.addr}
	if !h.keep(mine) || !to.keep(theirs) {
		return nil, &net.OpError{Op: "dial", Net: "tcp", Err: os.NewSyscallError("connect", syscall.ECONNREFUSED)}
	}
	select {
	case to.streams <- theirs:
		return mine, nil
	case <-to.done:
		return nil, io.EOF
	}
}

func (h *Endpoint) keep(c *conn) bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	if !h.down {
		h.conns[c] = true
	}
	return !h.down
}

// Shutdown closes the port and its connections, as the end of a process does.
func (h *Endpoint) Shutdown() error {
	h.mu.Lock()
	if h.down {
		h.mu.Unlock()
		return nil
	}
	h.down = true
	conns := h.conns
	h.conns = nil
	h.mu.Unlock()
	close(h.done)
	h.net.mu.Lock()
	if h.net.hosts[h.addr] == h {
		delete(h.net.hosts, h.addr)
	}
	h.net.mu.Unlock()
	for c := range conns {
		c.shut()
	}
	return nil
}

// Accept implements [net.Listener].
func (h *Endpoint) Accept() (net.Conn, error) {
	select {
	case c := <-h.streams:
		return c, nil
	case <-h.done:
		return nil, net.ErrClosed
	}
}

// Close implements [net.Listener]. Unlike a real listener, it also closes the accepted connections.
func (h *Endpoint) Close() error { return h.Shutdown() }

// Addr implements [net.Listener].
func (h *Endpoint) Addr() net.Addr { return address(h.addr) }
