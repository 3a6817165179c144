package cluster

import (
	"context"
	"errors"
	"log/slog"
	"net"
	"net/netip"
	"os"
	"sync"
	"time"

	"github.com/hashicorp/memberlist"

	"github.com/kzfast/kzfast/internal/util/tasks"
)

const (
	udpReadBuffer = 2 << 20 // bytes asked of the kernel
	maxPacket     = 4 << 10 // bytes; members send at most 1400
)

// sockets is the real transport: a TCP listener and a UDP socket on each accept
// address, all with one port. See the package comment for why it is ours.
type sockets struct {
	log     *slog.Logger
	port    uint16
	source  net.Addr // dialled connections come from the accept address, nil = any
	tcp     []*net.TCPListener
	udp     []*net.UDPConn
	packets chan *memberlist.Packet
	streams chan net.Conn
	ctx     context.Context
	cancel  context.CancelFunc
	wg      sync.WaitGroup
	before  *Past        // whose sockets are taken over; nil: there are none
	held    sync.RWMutex // while it is locked, what arrives stays with the kernel

	accepting sync.RWMutex // read-locked from Accept until the connection is handed on; locked after held
}

// listen binds every address. Port 0 takes a free one.
func listen(addrs []netip.Addr, port uint16, before *Past, log *slog.Logger) (s *sockets, err error) {
	// A free TCP port may be taken for UDP: try some.
	for tries := 10; tries > 0; tries-- {
		s = &sockets{log: log, port: port, before: before, packets: make(chan *memberlist.Packet), streams: make(chan net.Conn)}
		s.ctx, s.cancel = context.WithCancel(context.Background())
		for _, a := range addrs {
			if err = s.bind(a); err != nil {
				break
			}
		}
		if err == nil {
			return s, nil
		}
		s.Shutdown()
		if port != 0 {
			break
		}
	}
	return nil, err
}

// bind opens both sockets of an address and serves them.
func (s *sockets) bind(a netip.Addr) error {
	only := ""
	if a.Is4() {
		only = "4" // else a wildcard hears IPv6 as well
	}
	at := netip.AddrPortFrom(a, s.port)
	ln, err := s.listenTCP("tcp"+only, at)
	if err != nil {
		return bindError(at, err)
	}
	s.tcp = append(s.tcp, ln)
	at = ln.Addr().(*net.TCPAddr).AddrPort()
	s.port = at.Port()
	uc, err := s.listenUDP("udp"+only, at)
	if err != nil {
		return bindError(at, err)
	}
	s.udp = append(s.udp, uc)
	for n := udpReadBuffer; n > 0 && uc.SetReadBuffer(n) != nil; n /= 2 {
	}
	s.wg.Go(func() { s.accept(ln) })
	s.wg.Go(func() { s.receive(uc) })
	return nil
}

func (s *sockets) listenTCP(network string, at netip.AddrPort) (*net.TCPListener, error) {
	if f := s.before.port("tcp", at.String()); f != nil {
		defer f.Close()
		if ln, err := net.FileListener(f); err == nil {
			return ln.(*net.TCPListener), nil
		}
	}
	return net.ListenTCP(network, net.TCPAddrFromAddrPort(at))
}

func (s *sockets) listenUDP(network string, at netip.AddrPort) (*net.UDPConn, error) {
	if f := s.before.port("udp", at.String()); f != nil {
		defer f.Close()
		if c, err := net.FilePacketConn(f); err == nil {
			return c.(*net.UDPConn), nil
		}
	}
	return net.ListenUDP(network, net.UDPAddrFromAddrPort(at))
}

// hold leaves what arrives to the kernel until goOn is called.
func (s *sockets) hold() (goOn func()) {
	until := func(t time.Time) {
		for _, ln := range s.tcp {
			_ = ln.SetDeadline(t)
		}
		for _, uc := range s.udp {
			_ = uc.SetReadDeadline(t)
		}
	}
	s.held.Lock()
	until(time.Unix(1, 0))
	return func() {
		until(time.Time{})
		s.held.Unlock()
	}
}

// wait returns when nothing is held.
func (s *sockets) wait() {
	s.held.RLock()
	defer s.held.RUnlock()
}

// accept hands on connections. Errors such as a full file table back off; the
// listener lives.
func (s *sockets) accept(ln *net.TCPListener) {
	pause := time.Duration(0)
	for {
		err := s.acceptOne(ln)
		if err == nil {
			pause = 0
			continue
		}
		if errors.Is(err, net.ErrClosed) {
			return
		}
		if errors.Is(err, os.ErrDeadlineExceeded) {
			s.wait()
			continue
		}
		if pause == 0 {
			s.log.Warn("cluster accept failed", "addr", ln.Addr().String(), "err", err)
		}
		pause = min(max(2*pause, 5*time.Millisecond), time.Second)
		tasks.Pause(s.ctx, pause)
	}
}

func (s *sockets) acceptOne(ln *net.TCPListener) error {
	s.accepting.RLock()
	defer s.accepting.RUnlock()
	c, err := ln.Accept()
	if err != nil {
		return err
	}
	select {
	case s.streams <- c:
	case <-s.ctx.Done():
		c.Close()
	}
	return nil
}

// A barrier follows the accepted connections through the firewall to the mux, which closes it. Its Conn is nil.
type barrier struct {
	net.Conn
	reached func()
}

// Close implements [net.Conn].
func (b barrier) Close() error {
	b.reached()
	return nil
}

// flush waits until the mux has seen every accepted connection. The sockets must be held.
func (s *sockets) flush() {
	s.accepting.Lock()
	defer s.accepting.Unlock()
	ctx, reached := context.WithCancel(s.ctx)
	defer reached()
	select {
	case s.streams <- barrier{reached: reached}:
		<-ctx.Done()
	case <-ctx.Done():
	}
}

// receive hands on packets. A refused one comes back as an error of the next read.
func (s *sockets) receive(uc *net.UDPConn) {
	buf := make([]byte, maxPacket+1)
	for {
		n, from, err := uc.ReadFromUDP(buf)
		if errors.Is(err, net.ErrClosed) {
			return
		}
		if errors.Is(err, os.ErrDeadlineExceeded) {
			s.wait()
			continue
		}
		if err != nil || n == 0 || n > maxPacket {
			continue
		}
		select {
		case s.packets <- &memberlist.Packet{Buf: append([]byte(nil), buf[:n]...), From: from, Timestamp: time.Now()}:
		case <-s.ctx.Done():
			return
		}
	}
}

// FinalAdvertiseAddr gives back what the cluster has decided.
func (s *sockets) FinalAdvertiseAddr(ip string, port int) (net.IP, int, error) {
	return net.ParseIP(ip), port, nil
}

// WriteTo sends one packet.
func (s *sockets) WriteTo(b []byte, addr string) (time.Time, error) {
	to, err := netip.ParseAddrPort(addr)
	if err == nil {
		_, err = s.udp[0].WriteToUDPAddrPort(b, to)
	}
	return time.Now(), err
}

// DialTimeout opens a stream; Shutdown interrupts it.
func (s *sockets) DialTimeout(addr string, timeout time.Duration) (net.Conn, error) {
	d := net.Dialer{Timeout: timeout, LocalAddr: s.source}
	return d.DialContext(s.ctx, "tcp", addr)
}

// PacketCh gives received packets.
func (s *sockets) PacketCh() <-chan *memberlist.Packet { return s.packets }

// StreamCh gives accepted streams.
func (s *sockets) StreamCh() <-chan net.Conn { return s.streams }

// Shutdown closes every socket and waits for their goroutines.
func (s *sockets) Shutdown() error {
	s.cancel()
	for _, ln := range s.tcp {
		ln.Close()
	}
	for _, uc := range s.udp {
		uc.Close()
	}
	s.wg.Wait()
	return nil
}
