//go:build darwin || dragonfly || freebsd || linux || openbsd

package engine

import (
	"io"
	"testing"
	"time"
)

type lingerer struct {
	Handler
	time time.Duration
}

func (h lingerer) LingerTime() (time.Duration, bool) { return h.time, true }

func TestWriterIsResetBehindTheResponseAndItsFIN(t *testing.T) {
	for name, end := range map[string]func(*Conn){
		"Close": (*Conn).Close,
		"CloseWithReset": func(c *Conn) {
			c.CloseWrite()
			c.CloseWithReset()
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			const linger = 500 * time.Millisecond
			e := start(t, Options{Loops: 1})
			ln := listen(t, e, func(c *Conn) Handler {
				respond := func(c *Conn, _ []byte) {
					c.Write([]byte("413"))
					end(c)
				}
				return lingerer{(&funcs{data: respond}).on(c), linger}
			})
			nc, began := dial(t, ln.Addr()), time.Now()
			_, err := nc.Write([]byte("head"))
			if got, err := io.ReadAll(nc); err != nil || string(got) != "413" {
				t.Fatalf("read %q, %v", got, err)
			}
			for err == nil && time.Since(began) < 10*linger {
				time.Sleep(10 * time.Millisecond)
				_, err = nc.Write([]byte("body"))
			}
			if took := time.Since(began); err == nil || took < linger-2*tick {
				t.Errorf("after %v, a write returned %v; want an error after %v", took, err, linger)
			}
		})
	}
}

// A flood of silent clients that are turned away must not use up the descriptors.
func TestBriefLingeringIsBounded(t *testing.T) {
	l := &Loop{engine: start(t, Options{Loops: 1}), lingering: make(map[*Conn]time.Duration)}
	delays := func(d time.Duration, f flags) bool {
		return (&Conn{handler: lingerer{time: d}, flags: f}).delaysReset(l)
	}
	if delays(tick, flagHeard) || delays(tick, flagEOF) {
		t.Error("the reset waits after the peer's first event")
	}
	for i := range maxBriefLingering {
		if !delays(tick, 0) {
			t.Fatalf("reset %d does not wait", i)
		}
	}
	if delays(tick, 0) || !delays(time.Second, flagHeard) {
		t.Error("at the limit, only a brief wait must be skipped")
	}
}
