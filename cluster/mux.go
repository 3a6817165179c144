package cluster

import (
	"errors"
	"io"
	"maps"
	"net"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/memberlist"
)

const (
	linkByte  = 0x4B // first byte of a member link; memberlist uses 0 to 13 and 244
	helloByte = 0x4C // of one whose greeting has a number

	maxStreams     = 512     // accepted and not yet closed or authenticated
	maxStreamsFrom = 64      // of them from one address
	maxBurst       = 4096    // further ones from the addresses of members, which must turn out to be relays
	maxStreamBytes = 8 << 20 // one memberlist stream may send, bytes
	maxLarge       = 3       // streams above smallBytes read at the same time, one per address
	peekTimeout    = 2 * time.Second
)

var (
	errShutdown = errors.New("cluster is shut down")
	errBusy     = errors.New("too many large streams at the same time")
)

// A mux shares the cluster port between memberlist, member links and calls by the
// first byte of each stream, and bounds what strangers can hold open.
type mux struct {
	memberlist.Transport                        // below
	takes                map[byte]func(*stream) // by first byte: who takes over an incoming stream, each on a goroutine of its own
	streams              chan net.Conn
	packets              chan *memberlist.Packet
	encrypted            bool
	linger               atomic.Bool // new streams for memberlist are [lingeringStream]s

	udpIn, udpOut, tcpIn, tcpOut traffic

	mu        sync.Mutex
	closed    bool
	open      map[*stream]struct{}
	strangers map[string]int     // unauthenticated streams per address
	total     int                // their sum
	linked    map[string]int     // keyed member links per address
	burst     int                // streams that count against maxBurst
	large     map[string]*stream // large streams being read, by address
	ended     chan struct{}      // closed and replaced when one of them ends

	done chan struct{}
	wg   sync.WaitGroup
}

// newMux serves a bound transport.
func newMux(below memberlist.Transport, encrypted bool, takes map[byte]func(*stream)) *mux {
	m := &mux{
		Transport: below, takes: takes, encrypted: encrypted,
		streams: make(chan net.Conn), packets: make(chan *memberlist.Packet), done: make(chan struct{}),
		open: make(map[*stream]struct{}), strangers: make(map[string]int), linked: make(map[string]int),
		large: make(map[string]*stream), ended: make(chan struct{}),
	}
	m.wg.Go(m.run)
	m.wg.Go(m.filter)
	return m
}

// filter counts packets and passes on those that a member may have sent. What is
// encrypted memberlist checks by itself.
func (m *mux) filter() {
	for {
		select {
		case <-m.done:
			return
		case p := <-m.Transport.PacketCh():
			m.udpIn.add(1, len(p.Buf))
			if !m.encrypted && packed(p.Buf) {
				continue
			}
			select {
			case m.packets <- p:
			case <-m.done:
				return
			}
		}
	}
}

func (m *mux) run() {
	for {
		select {
		case <-m.done:
			return
		case c := <-m.Transport.StreamCh():
			if _, isBarrier := c.(barrier); isBarrier {
				c.Close()
			} else if s := m.admit(c); s != nil {
				m.wg.Go(func() { m.assign(s) })
			}
		}
	}
}

// admit registers an incoming stream, or closes it when there are too many. An event loop dials hundreds of
// relays before it writes the first byte of any, so members may exceed the limits for those.
func (m *mux) admit(c net.Conn) *stream {
	from := host(c.RemoteAddr())
	m.mu.Lock()
	defer m.mu.Unlock()
	excess := m.total >= maxStreams || m.strangers[from] >= maxStreamsFrom
	if m.closed || excess && (m.linked[from] == 0 || m.burst >= maxBurst) {
		c.Close()
		return nil
	}
	m.tcpIn.add(1, 0)
	s := &stream{Conn: c, mux: m, excess: excess}
	s.opening.Store(true)
	if excess {
		m.burst++
	} else {
		s.stranger = from
		m.strangers[from]++
		m.total++
	}
	m.open[s] = struct{}{}
	return s
}

// host gives an address without its port.
func host(a net.Addr) string {
	if a == nil {
		return ""
	}
	if h, _, err := net.SplitHostPort(a.String()); err == nil {
		return h
	}
	return a.String()
}

// assign reads the first byte of s and hands it to the links, the calls or memberlist.
func (m *mux) assign(s *stream) {
	var first [1]byte
	s.SetReadDeadline(time.Now().Add(peekTimeout))
	if _, err := io.ReadFull(s.Conn, first[:]); err != nil || s.excess && first[0] != RelayByte && first[0] != BackendRelayByte {
		s.Close()
		return
	}
	s.SetReadDeadline(time.Time{})
	s.opening.Store(first[0] == callByte)
	if take := m.takes[first[0]]; take != nil {
		take(s)
		return
	}
	s.front = first[:]
	s.forGossip()
	select {
	case m.streams <- s:
	case <-m.done:
		s.Close()
	}
}

// dial opens a stream that Shutdown will close.
func (m *mux) dial(addr string, timeout time.Duration) (*stream, error) {
	c, err := m.Transport.DialTimeout(addr, timeout)
	if err != nil {
		return nil, err
	}
	m.tcpOut.add(1, 0)
	s := &stream{Conn: c, mux: m}
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.closed {
		c.Close()
		return nil, errShutdown
	}
	m.open[s] = struct{}{}
	return s, nil
}

// DialTimeout opens a stream for memberlist. It must be done within another
// timeout, since memberlist sets no deadline on the user messages it sends.
func (m *mux) DialTimeout(addr string, timeout time.Duration) (net.Conn, error) {
	s, err := m.dial(addr, timeout)
	if err != nil {
		return nil, err
	}
	s.forGossip()
	s.SetDeadline(time.Now().Add(timeout))
	if m.linger.Load() {
		return lingeringStream{s}, nil
	}
	return s, nil
}

// WriteTo sends a packet.
func (m *mux) WriteTo(b []byte, addr string) (time.Time, error) {
	m.udpOut.add(1, len(b))
	return m.Transport.WriteTo(b, addr)
}

// PacketCh gives received packets.
func (m *mux) PacketCh() <-chan *memberlist.Packet { return m.packets }

// StreamCh gives memberlist's share of the incoming streams.
func (m *mux) StreamCh() <-chan net.Conn { return m.streams }

// Shutdown closes every listener and stream and waits for what serves them.
func (m *mux) Shutdown() error {
	m.mu.Lock()
	if m.closed {
		m.mu.Unlock()
		return nil
	}
	m.closed = true
	open := slices.Collect(maps.Keys(m.open))
	m.mu.Unlock()
	close(m.done)
	err := m.Transport.Shutdown()
	for _, s := range open {
		s.Close()
	}
	m.wg.Wait()
	return err
}
