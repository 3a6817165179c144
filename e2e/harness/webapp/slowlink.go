//go:build linux

package webapp

import (
	"bytes"
	"cmp"
	"io"
	"math/rand/v2"
	"net"
	"slices"
	"sync"
	"time"
)

// A Rate is the capacity of each direction of a slow link, in bits a second.
type Rate int

// The rates.
const (
	Slow Rate = 256_000
	Fast Rate = 1_600_000
)

func (r Rate) timeFor(bytes int) time.Duration {
	return time.Duration(bytes) * 8 * time.Second / time.Duration(r)
}

const (
	roundTrip         = 300 * time.Millisecond
	maxJitter         = 5 * time.Millisecond
	linkBufferBytes   = 256 << 10 // of each direction: 8 s at the slow rate, and 1.3 s at the fast one
	socketBufferBytes = 32 << 10  // keeps the kernel from adding megabytes to that
	segmentsPerSecond = 10

	// minTimer is shorter than every timer by which a client library or the gateway can hold up a transfer.
	minTimer = time.Second
)

// A slowLink relays TCP connections at a limited rate. They share one queue in each direction, so a bulk transfer delays
// the heartbeats, acknowledgements and handshakes of all.
type slowLink struct {
	listener net.Listener
	conns    connections
	up, down *direction
}

// newSlowLink listens on a free port, and relays to addr. The seed decides the jitter.
func newSlowLink(addr string, rate Rate, seed uint64) (*slowLink, error) {
	listener, err := net.Listen("tcp4", "127.0.0.1:0")
	if err != nil {
		return nil, err
	}
	l := &slowLink{listener: listener, up: newDirection(rate, seed, 0), down: newDirection(rate, seed, 1)}
	go func() {
		for conn, err := listener.Accept(); err == nil; conn, err = listener.Accept() {
			go l.carry(conn, addr)
		}
	}()
	return l, nil
}

func (l *slowLink) addr() string { return l.listener.Addr().String() }

func (l *slowLink) close() {
	l.listener.Close()
	l.conns.cut()
}

func (l *slowLink) carry(client net.Conn, addr string) {
	defer client.Close()
	l.conns.add(client)
	for _, d := range []*direction{l.up, l.down} { // the TCP handshake
		time.Sleep(time.Until(d.enqueue(0)))
	}
	server, err := net.Dial("tcp4", addr)
	if err != nil {
		return
	}
	defer server.Close()
	l.conns.add(server)
	var upload sync.WaitGroup
	upload.Go(func() { l.up.forward(server, client) })
	l.down.forward(client, server)
	upload.Wait()
}

// elapsed returns the time from start to end by the link's clock, which does not depend on the load of the machine. That clock
// runs while the link carries data, by the schedule of the link. While the link is idle, an endpoint either computes or waits
// for a timer, and only an idle period of at least minTimer counts.
func (l *slowLink) elapsed(start, end time.Time) (total time.Duration) {
	flights := slices.Concat(l.up.history(), l.down.history(), []flight{{end, end}})
	slices.SortFunc(flights, func(a, b flight) int { return a.sent.Compare(b.sent) })
	counted := start
	for _, f := range flights {
		if !f.arrival.After(counted) || f.arrival.After(end) {
			continue
		}
		if idle := f.sent.Sub(counted); idle > 0 && idle < minTimer {
			counted = f.sent
		}
		total += f.arrival.Sub(counted)
		counted = f.arrival
	}
	return total
}

// A flight is the time that a segment spends in a link.
type flight struct{ sent, arrival time.Time }

// A direction is one half of a slow link.
type direction struct {
	rate Rate

	mu      sync.Mutex
	jitter  *rand.Rand
	drained time.Time // when the queue will be empty
	flights []flight
}

func newDirection(rate Rate, seed, stream uint64) *direction {
	return &direction{rate: rate, jitter: rand.New(rand.NewPCG(seed, stream))}
}

// enqueue schedules a segment of n bytes, and returns the time of its arrival.
func (d *direction) enqueue(n int) time.Time {
	d.mu.Lock()
	defer d.mu.Unlock()
	now := time.Now()
	d.drained = now.Add(max(d.drained.Sub(now), 0) + d.rate.timeFor(n))
	arrival := d.drained.Add(roundTrip/2 + time.Duration(d.jitter.Int64N(int64(maxJitter))))
	d.flights = append(d.flights, flight{now, arrival})
	return arrival
}

func (d *direction) history() []flight {
	d.mu.Lock()
	defer d.mu.Unlock()
	return slices.Clone(d.flights)
}

// A segment is data on its way, or the end of the data.
type segment struct {
	data    []byte
	end     error
	arrival time.Time
}

// forward passes on the data of one connection, and its end.
func (d *direction) forward(to, from net.Conn) {
	segments := make(chan segment, 1024)
	go d.read(from, segments)
	for s := range segments {
		time.Sleep(time.Until(s.arrival))
		_, err := to.Write(s.data)
		switch cmp.Or(err, s.end) {
		case nil:
		case io.EOF:
			to.(*net.TCPConn).CloseWrite()
		default:
			reset(to)
			reset(from)
		}
	}
}

// read queues what a connection sends. A full queue holds the sender back, where a router would drop packets.
func (d *direction) read(from net.Conn, segments chan<- segment) {
	defer close(segments)
	from.(*net.TCPConn).SetReadBuffer(socketBufferBytes)
	buf := make([]byte, int(d.rate)/8/segmentsPerSecond)
	for {
		n, err := from.Read(buf)
		arrival := d.enqueue(n)
		segments <- segment{bytes.Clone(buf[:n]), err, arrival}
		if err != nil {
			return
		}
		time.Sleep(time.Until(arrival) - roundTrip/2 - d.rate.timeFor(linkBufferBytes))
	}
}
