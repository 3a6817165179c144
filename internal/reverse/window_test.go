package reverse

import (
	"bytes"
	"fmt"
	"testing"
	"time"

	"github.com/kzfast/kzfast/engine"
	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/testutil/testkit"
)

const (
	simStep     = 10 * time.Millisecond
	simStepsPer = int(time.Second / simStep)
)

// A simLine is one direction of a network path on a simulated clock, with a fixed rate and delay and an unbounded buffer.
type simLine struct {
	Socket
	to       *link
	rate     int // bytes a step
	buffer   []byte
	inFlight [][]byte // one element for each step of the delay
}

func (l *simLine) Write(p []byte)           { l.buffer = append(l.buffer, p...) }
func (l *simLine) Congested() bool          { return false }
func (l *simLine) SetLimit(int)             {}
func (l *simLine) SetTimeout(time.Duration) {}

func (l *simLine) step() {
	n := min(l.rate, len(l.buffer))
	l.inFlight, l.buffer = append(l.inFlight, bytes.Clone(l.buffer[:n])), l.buffer[n:]
	arrived := l.inFlight[0]
	l.inFlight = l.inFlight[1:]
	if len(arrived) > 0 {
		l.to.Data(arrived)
	}
}

// A pacedReader pauses its conn when it has used up its budget.
type pacedReader struct {
	session.Ignore
	conn         *engine.Conn
	read, budget int
}

func (r *pacedReader) Data(p []byte) {
	r.read += len(p)
	if r.read >= r.budget {
		r.conn.Pause()
	}
}

// simulateDownload sends as fast as one stream allows from second 2 to second 32 of a simulated clock. Rates are in bytes a
// second. It returns the throughput of the last 20 seconds, and the largest window.
func simulateDownload(t *testing.T, rtt time.Duration, lineRate, readRate int) (throughput int, peakWindow int32) {
	e, _ := newEngine(t, 1)
	loop := e.Loop(0)
	run := func(fn func()) {
		if err := session.OnLoop(t.Context(), loop, fn); err != nil {
			t.Fatal(err)
		}
	}
	var links [2]link
	var lines [2]*simLine
	var streams [2]*stream // the sender and the receiver
	reader := new(pacedReader)
	run(func() {
		for i := range links {
			k := &links[i]
			lines[i] = &simLine{to: &links[1-i], rate: lineRate / simStepsPer, inFlight: make([][]byte, rtt/2/simStep)}
			sh := newShard(loop, 0)
			k.init("link", &sh, nopSide{})
			k.attach(&tunnelConn{Socket: lines[i]})
			k.state = linkEstablished
			k.send(frame{typ: typeBind}) // as on a real link, the first round trip is timed before any download
			streams[i] = k.newStream(1, new(Name))
			streams[i].conn = loop.Carry(streams[i])
		}
		streams[1].conn.Accept(engine.PipeAddr("office"), func(c *engine.Conn) engine.Handler {
			reader.conn = c
			return reader
		})
	})
	// Frames that do not divide the window evenly leave part of it unused, as real messages do.
	message, warm := make([]byte, 10_000), 0
	for step := range 32 * simStepsPer {
		run(func() {
			for step > 2*simStepsPer && streams[0].sendWindow > 0 && links[0].canSend() {
				streams[0].Take(message)
			}
			reader.budget += readRate / simStepsPer
			if reader.read < reader.budget {
				reader.conn.Resume()
			}
			for i := range links {
				if step%int(session.Tick/simStep) == 0 {
					links[i].keepalive(time.Hour, time.Hour)
				}
				links[i].flush()
				lines[i].step()
			}
			if step == 12*simStepsPer {
				warm = reader.read
			}
			throughput, peakWindow = (reader.read-warm)/20, max(peakWindow, streams[1].windowSize)
		})
	}
	return throughput, peakWindow
}

// One stream fills the line whatever its round-trip time, with a window that stays in proportion to the line.
func TestWindowFollowsRoundTripTime(t *testing.T) {
	testkit.Slow(t)
	t.Parallel()
	for _, c := range []struct {
		rtt  time.Duration
		rate int
	}{
		{20 * time.Millisecond, 100_000},
		{20 * time.Millisecond, 865_000},
		{450 * time.Millisecond, 865_000},
		{700 * time.Millisecond, 4_000_000},
		{1500 * time.Millisecond, 250_000},
	} {
		t.Run(fmt.Sprintf("%v at %d", c.rtt, c.rate), func(t *testing.T) {
			got, window := simulateDownload(t, c.rtt, c.rate, 2*c.rate)
			if got < c.rate*9/10 {
				t.Errorf("the stream gets %d of %d bytes a second", got, c.rate)
			}
			if limit := 4 * float64(c.rate) * (c.rtt + 6*session.Tick).Seconds(); float64(window) > limit {
				t.Errorf("the window has grown to %d bytes, want at most %.0f", window, limit)
			}
		})
	}
}

func TestSlowReaderKeepsASmallWindow(t *testing.T) {
	t.Parallel()
	const readRate = 20_000
	got, window := simulateDownload(t, 450*time.Millisecond, 4_000_000, readRate)
	if got < readRate*8/10 || window > 2*minWindow {
		t.Errorf("the reader gets %d of %d bytes a second, with a window of up to %d", got, readRate, window)
	}
}
