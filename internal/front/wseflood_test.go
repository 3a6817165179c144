package front

import (
	"bytes"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/kzfast/kzfast/internal/session/websocket"
	"github.com/kzfast/kzfast/wsproto"
)

// endless begins an upstream request that goes on, and returns its tape.
func (c *wseClient) endless() *tape {
	return httpRequest(c.w, c.route, fmt.Sprintf("POST %s HTTP/1.1\r\n%sContent-Length: 1000000000\r\n\r\n", c.up, host))
}

// TestWSEFlood: a client that says nothing, and much of it, loses its session.
//
//ci:sequential
func TestWSEFlood(t *testing.T) {
	const ping, pong = "\x89\x00", "\x8a\x00"
	for _, tt := range []struct {
		name, suffix, frames string
		n                    int // of them in a second
		reset                bool
	}{
		{"no command", "cbm", nop, websocket.MaxControlRate, true},
		{"no command, text", "ctm", nop, websocket.MaxControlRate, true},
		{"no command, escaped", "ctem", nop, websocket.MaxControlRate, true},
		{"some", "cbm", nop, websocket.MaxControlRate - 1, false},
		{"some, escaped", "ctem", nop, websocket.MaxControlRate - 1, false},
		{"ping", "cbm", ping, websocket.MaxControlRate, true},
		{"ping, escaped", "ctem", ping, websocket.MaxControlRate, true},
		{"pong", "cbm", pong, websocket.MaxControlRate, true},
		{"some pings", "cbm", ping, websocket.MaxControlRate - 1, false},
		{"long command", "cbm", "\x01" + strings.Repeat("00", 1024) + "\xff", 10, false},
		{"too long commands", "cbm", "\x01" + strings.Repeat("00", 32<<10) + "\xff", 2, true},
		{"empty commands", "cbm", "\x01\xff", 4 * websocket.MaxControlRate, true},
		{"between messages", "cbm", strings.Repeat(nop, 8) + "\x80\x00", websocket.MaxControlRate, true},
		{"messages of FF", "cbm", "\x80\x03\xff\xff\xff", 100 * websocket.MaxControlRate, false},
		{"short messages", "ctem", "\x80\x00\x81\x01a", 100 * websocket.MaxControlRate, false},
		{"delimited messages", "cbm", "\x00\xff\x00ab\xff", 100 * websocket.MaxControlRate, false},
		{"long messages", "ctem", "\x80\x88\x00" + strings.Repeat("\x00\xff", 512), 1000, false},
	} {
		t.Run(tt.name, func(t *testing.T) {
			for _, piece := range []int{0, 1000, 3} {
				c, e := newWSE(t, tt.suffix, "X-Accept-Commands: ping\r\n")
				down := c.stream("", "")
				down.take()
				up := c.endless()
				in := c.body([]byte(strings.Repeat(tt.frames, tt.n)))
				if piece == 3 && len(in) > 20_000 {
					continue
				}
				for len(in) > 0 && !up.closed {
					n := len(in)
					if piece > 0 {
						n = min(n, piece)
					}
					up.data(bytes.Clone(in[:n]))
					in = in[n:]
				}
				if tt.reset != (up.text() == withClose(upBad)) || tt.reset != up.closed || tt.reset != down.closed || tt.reset != (c.w.Count() == 0) {
					t.Fatalf("pieces of %d: answer %.80q; closed %v; downstream closed %v; %d sessions", piece, up.text(), up.closed, down.closed, c.w.Count())
				}
				if tt.reset && (len(e.closed) != 1 || e.closed[0] != wsproto.CodeAbnormal) {
					t.Errorf("pieces of %d: service saw %v", piece, e.closed)
				}
			}
		})
	}
}

// TestWSEFloodIsARate: what is spread over time, or over requests with something
// to say, is none.
func TestWSEFloodIsARate(t *testing.T) {
	c, e := newWSE(t, "cbm", "X-Accept-Commands: ping\r\n")
	c.stream("", "")
	up := c.endless()
	for range 20 {
		up.data([]byte(strings.Repeat(nop, websocket.MaxControlRate/2)))
		c.l.advance(time.Second)
	}
	if up.closed || len(e.closed) != 0 {
		t.Fatalf("spread over time: answer %q; service saw %v", up.text(), e.closed)
	}

	c, e = newWSE(t, "cbm", "")
	c.stream("", "")
	for i := range 10 * websocket.MaxControlRate {
		if got := c.post("", c.frames("a")).text(); got != upOK {
			t.Fatalf("request %d answered %q; service saw %v", i, got, e.closed)
		}
	}
}

// TestWSEFloodAfterEnd: neither the session's end nor CLOSE lets a request go on
// for ever.
func TestWSEFloodAfterEnd(t *testing.T) {
	for _, tt := range []struct{ name, before, flood string }{
		{"close", "", closing},
		{"behind close", closing, nop},
		{"messages behind close", closing, "\x80\x81\x00" + strings.Repeat("a", 128)},
	} {
		c, _ := newWSE(t, "cbm", "")
		c.stream("", "")
		up := c.endless()
		up.data([]byte(tt.before))
		for range 1000 {
			if !up.closed {
				up.data([]byte(strings.Repeat(tt.flood, 10)))
			}
		}
		if up.text() != withClose(upBad) || !up.closed {
			t.Errorf("%s: answer %q, closed %v", tt.name, up.text(), up.closed)
		}
	}

	c, _ := newWSE(t, "cbm", "")
	up := c.endless()
	c.w.CloseSome(1, wsproto.CodeGoingAway)
	c.l.advance(detachTimeout)
	for range 32 / len(nop) {
		up.data([]byte(nop))
	}
	if up.text() != "" {
		t.Errorf("session gone: answer %q before more came than may", up.text())
	}
	up.data([]byte(nop))
	if !strings.HasPrefix(up.text(), "HTTP/1.1 400 ") || !up.closed {
		t.Errorf("session gone: answer %q, closed %v", up.text(), up.closed)
	}
}
