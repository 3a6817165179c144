package front

import (
	"strings"
	"testing"
	"time"

	"github.com/kzfast/kzfast/wsproto"
)

// Sending has the test say by pending whether the client has received everything.
func (t *tape) Sending() bool { return t.pending > 0 }

func TestWSEWaitsForClientThatStillReads(t *testing.T) {
	c, _ := newWSE(t, "cbm", "")
	down := c.stream("", "")
	c.post("", c.frames("hello"))
	down.pending = 1
	c.w.CloseSome(10, wsproto.CodeGoingAway)
	for range 10 {
		c.l.advance(6 * time.Second)
	}
	down.pending = 0
	var waited time.Duration
	for ; c.w.Count() > 0 && waited < time.Minute; waited += time.Second {
		c.l.advance(time.Second)
	}
	if waited < 5*time.Second || waited > 8*time.Second {
		t.Errorf("the session ended %v after the client had our CLOSE, want the close timeout", waited)
	}
}

// A session lasts for as long as its client receives any response, also one that has ended.
func TestWSESurvivesWhileClientReceives(t *testing.T) {
	for name, begin := range map[string]func(*wseClient) *tape{
		"a long poll": func(c *wseClient) *tape {
			poll := c.stream("?.ki=p", "X-Sequence-No: 1\r\n")
			c.post("X-Sequence-No: 1\r\n", c.frames("hello"))
			return poll
		},
		"the downstream before that with our CLOSE": func(c *wseClient) *tape {
			first := c.stream("", "X-Sequence-No: 1\r\n")
			first.pending = 1
			c.post("X-Sequence-No: 1\r\n", c.frames("hello"))
			c.stream("", "X-Sequence-No: 2\r\n")
			c.w.CloseSome(1, wsproto.CodeGoingAway)
			return first
		},
		"the downstream before that with our PING": func(c *wseClient) *tape {
			c.route.Options.Inactivity = 10 * time.Second
			first := c.stream("", "X-Sequence-No: 1\r\n")
			first.pending = 1
			second := c.stream("", "X-Sequence-No: 2\r\n")
			for range 3 {
				c.l.advance(5 * time.Second)
				second.handler.Timeout()
			}
			return first
		},
	} {
		t.Run(name, func(t *testing.T) {
			c, e := newWSE(t, "cbm", "X-Sequence-No: 0\r\nX-Accept-Commands: ping\r\n")
			begin(c).pending = 1
			c.wait(3 * time.Minute)
			if len(e.closed) > 0 {
				t.Errorf("the service saw %v", e.closed)
			}
		})
	}
}

// The new process cannot see the response that has ended, and assumes a slow client.
func TestWSEWaitsForClientThatReadsAcrossAnUpgrade(t *testing.T) {
	c, e := newWSE(t, "cbm", "")
	down := c.stream("", "")
	for range 4 {
		c.post("", c.frames(strings.Repeat("x", 100<<10))) // 25 s at 4 KiB/s
	}
	down.pending = 1
	c.w.CloseSome(1, wsproto.CodeGoingAway)
	c.w = renew(t, c.w, c.l, c.route)
	c.wait(100 * time.Second)
	if len(e.closed) > 0 {
		t.Fatalf("the service saw %v", e.closed)
	}
	c.wait(40 * time.Second)
	if c.w.Count() != 0 {
		t.Error("the session has no end")
	}
}

func (c *wseClient) wait(d time.Duration) {
	for range d / time.Second {
		c.l.advance(time.Second)
	}
}

// A failed upstream request would make a slow client drop the messages that it has yet to read.
func TestWSEAcceptsUploadsAfterTheCloseTimeout(t *testing.T) {
	c, e := newWSE(t, "cbm", "")
	c.stream("", "")
	c.post("", c.frames("hello"))
	c.w.CloseSome(1, wsproto.CodeGoingAway)
	c.wait(10 * time.Second)
	if len(e.closed) != 1 || c.w.Count() != 0 {
		t.Fatalf("the service saw %v, and %d sessions are left", e.closed, c.w.Count())
	}
	if got := c.post("", c.frames("late")).text(); !strings.HasPrefix(got, "HTTP/1.1 200 ") {
		t.Errorf("a late message: %q", got)
	}
	if got := c.post("", c.frames(strings.Repeat("x", 5<<20))).text(); !strings.HasPrefix(got, "HTTP/1.1 404 ") {
		t.Errorf("a late upload of 5 MiB: %q", got)
	}
	c.wait(detachTimeout)
	if got := c.post("", c.frames("later")).text(); !strings.HasPrefix(got, "HTTP/1.1 404 ") {
		t.Errorf("a minute later: %q", got)
	}
}

func TestWSECloseConfirmsOnlyWhatHasLeft(t *testing.T) {
	for name, tt := range map[string]struct {
		send func(*wseClient)
		want wsproto.Code
	}{
		"nothing":  {func(*wseClient) {}, wsproto.CodeNoStatus},
		"queued":   {func(c *wseClient) { c.post("", c.frames("hello")) }, wsproto.CodeAbnormal},
		"unsent":   {func(c *wseClient) { c.stream("", "").pending = 1 << 20 }, wsproto.CodeAbnormal},
		"framing":  {func(c *wseClient) { c.stream("", "").pending = 200 }, wsproto.CodeNoStatus},
		"received": {func(c *wseClient) { c.stream("", ""); c.post("", c.frames("hello")) }, wsproto.CodeNoStatus},
	} {
		c, e := newWSE(t, "cbm", "")
		tt.send(c)
		c.w.CloseSome(1, wsproto.CodeGoingAway)
		c.post("", []byte(closing))
		if len(e.closed) != 1 || e.closed[0] != tt.want {
			t.Errorf("%s: the service saw %v, want %v", name, e.closed, tt.want)
		}
	}
}

func TestWSEHasBacklogBetweenDownstreams(t *testing.T) {
	c, _ := newWSE(t, "cbm", "")
	c.post("", c.frames(strings.Repeat("x", 100<<10)))
	for s := range c.w.All() {
		if !s.HasBacklog() {
			t.Error("a full queue is no backlog")
		}
	}
}
