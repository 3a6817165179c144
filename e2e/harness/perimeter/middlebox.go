//go:build linux

package perimeter

import (
	"io"
	"net"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/kzfast/kzfast/e2e/harness"
)

// A Middlebox passes TCP connections on: as a load balancer, a long line, or a firewall that forgets them.
type Middlebox struct {
	MiddleboxSpec
	Addr string

	forgotten atomic.Int64 // connections with a number up to this one are dead in silence
	numbers   atomic.Int64

	mu   sync.Mutex
	turn int
	open []int // connections to each target
}

type MiddleboxSpec struct {
	To    []string
	Least bool          // take the target with the fewest connections, not the next one
	Delay time.Duration // each way; a connection is made at once
}

func (d *DMZ) Middlebox(spec MiddleboxSpec) *Middlebox {
	d.T.Helper()
	b := &Middlebox{MiddleboxSpec: spec, open: make([]int, len(spec.To))}
	b.Addr = harness.NewServer(d.T, d.Network+".250", b.serve).Addr
	return b
}

// Forget swallows all that the present connections send from now on, their ends too.
func (b *Middlebox) Forget() { b.forgotten.Store(b.numbers.Load()) }

// ForgetForGood does so with those to come as well.
func (b *Middlebox) ForgetForGood() { b.forgotten.Store(1 << 62) }

func (b *Middlebox) serve(near net.Conn) {
	number := b.numbers.Add(1)
	dead := func() bool { return number <= b.forgotten.Load() }
	defer near.Close()
	if dead() {
		_, _ = io.Copy(io.Discard, near)
		return
	}
	for range b.To {
		at := b.choose()
		far, err := harness.Plain(b.To[at])
		if err == nil {
			var both sync.WaitGroup
			both.Go(func() { b.carry(far, near, dead) })
			b.carry(near, far, dead)
			both.Wait()
			far.Close()
		}
		b.mu.Lock()
		b.open[at]--
		b.mu.Unlock()
		if err == nil {
			return
		}
	}
}

// choose takes the targets in turn, or those with the fewest connections.
func (b *Middlebox) choose() int {
	b.mu.Lock()
	defer b.mu.Unlock()
	for {
		if b.turn = (b.turn + 1) % len(b.To); !b.Least || b.open[b.turn] == slices.Min(b.open) {
			b.open[b.turn]++
			return b.turn
		}
	}
}

// carry lasts until from ends.
func (b *Middlebox) carry(to, from net.Conn, dead func() bool) {
	type piece struct {
		due  time.Time
		data []byte
	}
	line := make(chan piece, 256)
	go func() {
		defer close(line)
		for buf := make([]byte, 64<<10); ; {
			n, err := from.Read(buf)
			if err != nil {
				return
			}
			line <- piece{time.Now().Add(b.Delay), slices.Clone(buf[:n])}
		}
	}()
	for p := range line {
		time.Sleep(time.Until(p.due))
		if dead() {
			continue
		}
		if _, err := to.Write(p.data); err != nil && !dead() {
			from.Close()
		}
	}
	if !dead() {
		_ = to.(*net.TCPConn).CloseWrite()
	}
}
