package transport_test

import (
	"io"
	"testing"
	"time"

	"github.com/kzfast/kzfast/internal/testutil/looptest"
	"github.com/kzfast/kzfast/internal/transport"
)

func spliced() (a, b *looptest.Conn, ends *[2]transport.SpliceEnd) {
	a, b = new(looptest.Conn), new(looptest.Conn)
	ends = &[2]transport.SpliceEnd{{Conn: a, Linger: time.Second}, {Conn: b, Linger: time.Second}}
	transport.Splice(&ends[0], &ends[1])
	a.Handler, b.Handler = &ends[0], &ends[1]
	return a, b, ends
}

func TestBackPressure(t *testing.T) {
	a, b, _ := spliced()
	b.HighWater = 3
	if a.Says("abc"); a.Paused {
		t.Error("paused below the high-water mark")
	}
	if a.Says("d"); !a.Paused || b.Paused || b.Text() != "abcd" {
		t.Errorf("paused: %v and %v, forwarded %q", a.Paused, b.Paused, b.Text())
	}
	if b.Drain(); a.Paused {
		t.Error("still paused when the other side has drained")
	}
}

func TestHalfClose(t *testing.T) {
	a, b, _ := spliced()
	a.Handler.EOF()
	if b.Says("response"); !b.SaidAll || a.Closed || b.Closed || a.Text() != "response" {
		t.Errorf("after one half-close: %+v and %+v", a, b)
	}
	if b.Handler.EOF(); !a.Closed || !b.Closed {
		t.Errorf("after both: closed %v and %v", a.Closed, b.Closed)
	}
}

func TestLingerWaitsForASlowReader(t *testing.T) {
	a, b, _ := spliced()
	a.Handler.EOF()
	a.Full = true
	if b.Handler.Timeout(); a.Closed || b.Closed {
		t.Error("closed during back-pressure")
	}
	a.Drain()
	if b.Handler.Timeout(); !a.Closed || !b.Closed {
		t.Error("a silent half-closed splice stays")
	}
}

// The side that has half-closed awaits more, and would take a FIN for the end of it.
func TestLingerTimeoutResetsAnUnframedStream(t *testing.T) {
	for _, framed := range []bool{false, true} {
		a, b, ends := spliced()
		ends[0].Framed = framed
		a.Handler.EOF()
		if b.Handler.Timeout(); a.Resets == framed || b.Resets {
			t.Errorf("framed %v: reset %v and %v", framed, a.Resets, b.Resets)
		}
	}
}

func TestFailureIsPassedOn(t *testing.T) {
	for _, c := range []struct {
		err           error
		framed, reset bool
	}{{nil, false, false}, {io.ErrUnexpectedEOF, false, true}, {io.ErrUnexpectedEOF, true, false}} {
		a, b, ends := spliced()
		ends[1].Framed = c.framed
		if a.Handler.Closed(c.err); b.Aborted != c.reset || b.Closed == c.reset {
			t.Errorf("%+v: reset %v, closed %v", c, b.Aborted, b.Closed)
		}
		if b.Says("late"); a.Text() != "" {
			t.Errorf("%+v: a closed connection was sent %q", c, a.Text())
		}
	}
}
