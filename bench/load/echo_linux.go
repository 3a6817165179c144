package load

import (
	"fmt"
	"time"

	"github.com/HdrHistogram/hdrhistogram-go"
)

// An echoer sends messages and counts those that come back.
type echoer struct {
	g     *generator
	count int64 // whole messages received
	sent  int64
	limit int64 // of sent; 0 is none
	more  bool  // closed loop: replace each message that came back
	touch bool  // send one message on each connection as soon as it is open

	// Closed loop only.
	turn  int       // door whose connections talk
	since time.Time // when their turn began

	// Open loop only.
	start  time.Time
	every  float64 // nanoseconds between two messages, all connections together
	conns  []*conn
	record *hdrhistogram.Histogram // of messages that were due at or after from
	from   time.Time
	flood  *flood // nil for none

	// Open loop in rounds only.
	schedule *schedule
}

func (e *echoer) data(c *conn, p []byte) error {
	if !c.open {
		rest, ok, err := e.g.upgraded(c, p)
		if err != nil || !ok {
			return err
		}
		if e.touch {
			e.send(c, 1)
		}
		if len(rest) == 0 {
			return nil
		}
		p = rest
	}
	n, err := e.g.frames(c, p)
	e.count += int64(n)
	if err != nil {
		return fmt.Errorf("connection %d: %w", c.at, err)
	}
	if e.more {
		if e.doorOf(c) == e.turn {
			e.send(c, n)
		}
	} else if e.record != nil {
		e.observe(c, n)
	}
	return nil
}

func (e *echoer) gone(c *conn, err error) error { return lost(c, err) }

// send writes n messages at once.
func (e *echoer) send(c *conn, n int) {
	if e.limit > 0 {
		n = min(n, int(e.limit-e.sent))
	}
	if n == 0 {
		return
	}
	b, begun := e.g.scratch[:0], c.sent > 0
	for range n {
		b = e.g.pat.appendFrame(b, c.v.id, c.sent)
		c.sent++
	}
	e.g.scratch = b
	e.sent += int64(n)
	if e.g.o.Split { // the first half of a frame leaves with the frame before it
		half := e.g.o.Size / 2
		e.g.scratch = e.g.pat.appendFrame(b, c.v.id, c.sent)
		if b = e.g.scratch[:len(b)+half]; begun {
			b = b[half:]
		}
	}
	e.g.write(c, b)
}

func (g *generator) echo() error {
	e := &echoer{g: g, touch: g.o.Touch}
	if g.o.Extra > 0 {
		if _, err := g.open(g.o.Extra, e, g.request); err != nil {
			return err
		}
	}
	var err error
	if e.conns, err = g.open(g.o.Conns, e, g.request); err != nil {
		return err
	}
	if err := e.drain(); err != nil {
		return err
	}
	if g.o.Total > 0 {
		return g.total(&e.count, e.total)
	}
	if g.o.Next != nil {
		return g.rounds(e.round)
	}
	if g.o.Rate > 0 {
		err = e.openLoop()
	} else {
		err = e.closedLoop()
	}
	if err != nil {
		return err
	}
	return e.drain()
}

func (e *echoer) progress() int64 { return e.count }

// drain waits for the messages in flight.
func (e *echoer) drain() error {
	if err := e.g.until("waiting for the last messages", e.progress, func() bool { return e.count == e.sent }); err != nil {
		return fmt.Errorf("%w: %d of %d: %w", errNotWhole, e.count, e.sent, err)
	}
	return nil
}

func (e *echoer) closedLoop() error {
	e.more = true
	e.begin(0)
	err := e.g.steady("echo", &e.count, func(now time.Time) {
		if doors := len(e.g.to.doors); doors > 1 && now.Sub(e.since) >= doorTurn {
			e.begin((e.turn + 1) % doors)
		}
	})
	e.more = false
	return err
}

// doorTurn is how long the connections of one door talk before those of the next do. Members behind them share a CPU
// here and have hosts of their own elsewhere: if all talked at once, switching between the members would cost more
// than their work.
const doorTurn = 100 * time.Millisecond

// begin lets the connections of a door talk.
func (e *echoer) begin(door int) {
	e.turn, e.since = door, time.Now()
	for _, c := range e.conns {
		if e.doorOf(c) == door {
			e.send(c, e.g.o.Depth)
		}
	}
}

func (e *echoer) doorOf(c *conn) int { return (c.at - e.conns[0].at) % len(e.g.to.doors) }

// steady measures a closed loop under way, after its warm-up, and gives up when nothing
// comes back. It calls also all the time.
func (g *generator) steady(what string, count *int64, also func(now time.Time)) error {
	busy := func(d time.Duration) error {
		end := time.Now().Add(d)
		return g.until(what, func() int64 { return *count }, func() bool {
			now := time.Now()
			also(now)
			if g.o.Count > 0 {
				return *count >= int64(g.o.Count)
			}
			return !now.Before(end)
		})
	}
	if err := busy(g.o.Warmup); err != nil {
		return err
	}
	s, err := g.begin()
	if err != nil {
		return err
	}
	before := *count
	if err := busy(g.o.Duration); err != nil {
		return err
	}
	return g.end(s, *count-before)
}

// due is the moment at which message seq of connection i (its place in
// e.conns) is sent: the messages of all connections follow one another evenly.
func (e *echoer) due(i int, seq uint32) time.Time {
	k := float64(seq)*float64(len(e.conns)) + float64(i)
	if e.schedule != nil {
		return e.schedule.due(int64(k))
	}
	return e.start.Add(time.Duration(k * e.every))
}

// observe records the last n messages of c by the time they were due, so that a
// server that stalls is charged for every message it kept waiting.
func (e *echoer) observe(c *conn, n int) {
	now, i := time.Now(), c.at-e.conns[0].at
	for k := range uint32(n) {
		if due := e.due(i, c.v.seq-1-k); !due.Before(e.from) {
			_ = e.record.RecordValue(max(now.Sub(due).Nanoseconds(), 1))
		}
	}
}

// openLoop sends by the clock whatever comes back.
func (e *echoer) openLoop() (err error) {
	g := e.g
	e.every = 1e9 / float64(g.o.Rate)
	e.start = time.Now()
	if err := e.pace(e.start.Add(g.o.Warmup)); err != nil {
		return err
	}
	if g.o.Flood > 0 {
		if g.result.Calm, err = e.measure(); err != nil {
			return err
		}
		e.flood = g.startFlood(g.o.Flood)
	}
	g.result.Latency, err = e.measure()
	return err
}

// measure is the measured interval; its latencies are of the messages due in it.
func (e *echoer) measure() (*Latency, error) {
	g := e.g
	e.record = newRecord()
	s, err := g.begin()
	if err != nil {
		return nil, err
	}
	e.from = s.from
	before := e.count
	if err := e.pace(e.from.Add(g.o.Duration)); err != nil {
		return nil, err
	}
	if err := g.end(s, e.count-before); err != nil {
		return nil, err
	}
	return latency(e.record), nil
}

// newRecord is for times of up to a minute.
func newRecord() *hdrhistogram.Histogram { return hdrhistogram.New(1, time.Minute.Nanoseconds(), 3) }

func latency(record *hdrhistogram.Histogram) *Latency {
	q := func(p float64) float64 { return float64(record.ValueAtQuantile(p)) / 1e3 }
	return &Latency{P50: q(50), P90: q(90), P99: q(99), P999: q(99.9), Max: float64(record.Max()) / 1e3}
}

// pace sends what is due until end. It never sleeps, but yields: a proxy's backend shares
// the generator's core, and would otherwise wait for the end of a time slice.
func (e *echoer) pace(end time.Time) error {
	for now := time.Now(); now.Before(end); now = time.Now() {
		due := int64(float64(now.Sub(e.start)) / e.every)
		for e.sent <= due {
			c := e.conns[e.sent%int64(len(e.conns))]
			if len(c.out) > 1<<20 {
				return fmt.Errorf("connection %d: the server is %d bytes behind the rate", c.at, len(c.out))
			}
			e.send(c, 1)
		}
		if e.flood != nil {
			if err := e.flood.turn(now); err != nil {
				return err
			}
		}
		if err := e.g.turn(0); err != nil {
			return err
		}
		yield()
	}
	return nil
}
