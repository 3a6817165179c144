package multicast

import (
	"context"
	"errors"
	"math/rand/v2"
	"net"
	"net/netip"
	"sync"
	"sync/atomic"
	"time"

	"github.com/kzfast/kzfast/internal/util/tasks"
	"github.com/kzfast/kzfast/internal/util/throttle"
)

// queryAt are the times of the first datagrams.
var queryAt = []time.Duration{0, 150 * time.Millisecond, 400 * time.Millisecond, 900 * time.Millisecond}

const (
	eagerEvery   = time.Second     // between announces while young
	eagerFor     = 5 * time.Second // how long a beacon is young
	steadyEvery  = 5 * time.Second // between announces, ± 20 %
	answerDelay  = 100 * time.Millisecond
	answerEvery  = time.Second
	hintAfter    = 30 * time.Second // silence that earns a hint
	retryEvery   = 30 * time.Second // to join the group
	errorPause   = 100 * time.Millisecond
	maxInstances = 1024 // whose sequence numbers are remembered
)

// A Beacon announces one member and hears others until it is closed.
type Beacon struct {
	o      Options
	keys   []key
	ctx    context.Context
	cancel context.CancelFunc
	wg     sync.WaitGroup
	asked  chan struct{} // a query wants an answer
	heard  atomic.Bool   // another member
	reopen chan struct{}
	senders

	// Owned by run.
	seq  uint64           // of the latest announcement
	hint <-chan time.Time // fires once, after hintAfter

	newest map[uint64]uint64 // highest sequence number by instance; the reader's
}

// Start checks the options and begins to announce. A group that cannot be
// joined now is not an error: it is logged and tried again every 30 s, since
// interfaces come and go.
func Start(o Options) (*Beacon, error) {
	if err := o.complete(); err != nil {
		return nil, err
	}
	b := &Beacon{o: o, asked: make(chan struct{}, 1), reopen: make(chan struct{}, 1), hint: time.After(hintAfter), newest: make(map[uint64]uint64)}
	for _, secret := range o.Keys {
		b.keys = append(b.keys, newKey(secret, o.Cluster))
	}
	b.ctx, b.cancel = context.WithCancel(context.Background())
	s, err := b.open()
	if err != nil {
		o.Logger.Warn("multicast group not joined", "err", err, "retry", retryEvery)
	}
	b.wg.Go(func() { b.run(s) })
	return b, nil
}

// Close stops announcing and hearing, and returns when all its goroutines
// have ended. No callback runs afterwards. It may be called more than once,
// but not from a callback.
func (b *Beacon) Close() {
	b.cancel()
	b.wg.Wait()
}

func (b *Beacon) open() (*socket, error) {
	on, err := interfaces(b.o.Interface, b.o.Local)
	if err != nil {
		return nil, err
	}
	return open(b.o.Group, on, b.o.TTL)
}

// Reopen has the beacon choose its interfaces and join the group again, and ask who else is there. It does not wait.
func (b *Beacon) Reopen() { tasks.Signal(b.reopen) }

// run announces on s, which may be nil, and on the sockets that replace it.
func (b *Beacon) run(s *socket) {
	for {
		if s != nil {
			var reader sync.WaitGroup
			reader.Go(func() { b.hear(s) })
			b.talk(s)
			s.Close()
			reader.Wait()
		} else {
			select {
			case <-b.ctx.Done():
			case <-b.reopen:
			case <-time.After(retryEvery):
			}
		}
		if b.ctx.Err() != nil {
			return
		}
		next, err := b.open()
		if err != nil && s != nil {
			b.o.Logger.Warn("multicast group not joined", "err", err, "retry", retryEvery)
		}
		s = next
	}
}

// talk follows the schedule: queries first, announces often and then seldom. A
// query of another member brings the next announce forward.
func (b *Beacon) talk(s *socket) {
	var due, answered time.Time
	begun, next := time.Now(), time.NewTimer(0)
	defer next.Stop()
	for turn := 0; ; {
		select {
		case <-b.ctx.Done():
			return
		case <-b.reopen:
			return
		case <-b.hint:
			if !b.heard.Load() {
				b.o.Logger.Info("no other member heard by multicast", "group", b.o.Group, "after", hintAfter,
					"hint", "container and cloud networks often drop multicast; tcp connects work everywhere")
			}
		case <-next.C:
			d := datagram{kind: announce, instance: b.o.Instance, seq: max(uint64(time.Now().UnixMicro()), b.seq+1), addr: b.o.Self}
			if turn < len(queryAt) {
				d.kind = query
			}
			s.send(d.encode(&b.keys[0]))
			b.o.Count("out", "ok")
			b.seq = d.seq
			turn++
			wait := pause(turn, time.Since(begun))
			due = time.Now().Add(wait)
			next.Reset(wait)
		case <-b.asked:
			wait := max(0, answerEvery-time.Since(answered)) + rand.N(answerDelay)
			if wait < time.Until(due) {
				due = time.Now().Add(wait)
				answered = due
				next.Reset(wait)
			}
		}
	}
}

// pause is the time until the turn-th datagram, at age since the first.
func pause(turn int, age time.Duration) time.Duration {
	switch {
	case turn < len(queryAt):
		return max(0, queryAt[turn]-age)
	case age < eagerFor:
		return eagerEvery
	default:
		return steadyEvery*4/5 + rand.N(steadyEvery*2/5)
	}
}

// hear reads s until it is closed.
func (b *Beacon) hear(s *socket) {
	buf := make([]byte, maxDatagram+1)
	var logged throttle.Throttle
	for {
		n, from, err := s.receive(buf)
		if errors.Is(err, net.ErrClosed) {
			return
		}
		if err != nil {
			time.Sleep(errorPause)
			continue
		}
		d, err := parse(buf[:n], b.keys)
		b.o.Count("in", b.verdict(&d, err))
		if source, ok := from.(*net.UDPAddr); ok {
			b.record(netip.AddrPortFrom(source.AddrPort().Addr().Unmap(), d.addr.Port()), d.instance == b.o.Instance, err)
		}
		// One line per minute whatever the sender does.
		if err != nil && !errors.Is(err, errForeign) && logged.First("", time.Now()) {
			b.o.Logger.Warn("beacon refused", "from", from.String(), "err", err)
		}
		if err == nil && d.instance != b.o.Instance && b.fresh(d.instance, d.seq) {
			b.take(&d)
		}
	}
}

// verdict is what [Options.Count] calls a datagram that was received.
func (b *Beacon) verdict(d *datagram, err error) string {
	switch {
	case errors.Is(err, errForeign):
		return "foreign"
	case errors.Is(err, errMAC):
		return "bad_mac"
	case errors.Is(err, errProtocol):
		return "bad_version"
	case err != nil:
		return "malformed"
	case d.instance == b.o.Instance:
		return "own"
	}
	return "ok"
}

// fresh reports whether seq is the highest of an instance, and remembers it. When
// there are too many instances all are forgotten: their old datagrams could then
// be replayed, at the cost of one dial each.
func (b *Beacon) fresh(instance, seq uint64) bool {
	if seq <= b.newest[instance] {
		return false
	}
	if len(b.newest) >= maxInstances {
		clear(b.newest)
	}
	b.newest[instance] = seq
	return true
}

// take acts on a datagram of another member.
func (b *Beacon) take(d *datagram) {
	b.heard.Store(true)
	if d.kind == query {
		tasks.Signal(b.asked)
	}
	b.o.Found(d.addr)
}
