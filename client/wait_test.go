package client

import (
	"context"
	"errors"
	"io"
	"net/http"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

// holding answers probes as a member that holds the handshake, and freezes after that many signs of life.
func holding(signs int) func(*peer) {
	return func(p *peer) {
		token, _ := p.req.QueryParam(".kwait")
		p.write("HTTP/1.1 200 OK\r\nKz-Wait: " + string(token) + "\r\n\r\n")
		for range signs {
			if _, err := io.WriteString(p, ":\n\n"); err != nil {
				return
			}
			time.Sleep(time.Second)
		}
		stopped(p)
	}
}

// elsewhere answers the first n probes as another member behind the same load balancer.
func elsewhere(n int32) func(*peer) {
	var seen atomic.Int32
	return func(p *peer) {
		if token, _ := p.req.QueryParam(".kwait"); seen.Add(1) <= n {
			p.status("204 No Content", "Kz-Wait: "+string(token))
		} else {
			holding(1000)(p)
		}
	}
}

func queued(d time.Duration) func(*peer) {
	return func(p *peer) { time.Sleep(d); echoServer(p) }
}

func TestHeldHandshake(t *testing.T) {
	const s = time.Second
	page := func(p *peer) { p.write("HTTP/1.1 200 OK\r\n\r\n<html>") }
	for name, c := range map[string]struct {
		probed                    func(*peer)
		queue, answer, host, took time.Duration
	}{
		"held":                  {probed: holding(1000), queue: 30 * s, took: 30 * s},
		"found by a later try":  {probed: elsewhere(3), queue: 30 * s, took: 30 * s},
		"held for ever":         {probed: holding(1000), queue: time.Hour, took: maxWait},
		"frozen":                {probed: stopped, queue: 30 * s, took: 3 * s},
		"frozen after 10 s":     {probed: holding(10), queue: 30 * s, took: 13 * s},
		"only others are alive": {probed: elsewhere(1000), queue: 30 * s, took: 3 * s},
		"older gateway":         {queue: 30 * s, took: 3 * s},
		"another server":        {probed: page, queue: 30 * s, took: 3 * s},
		"AnswerTimeout":         {probed: holding(1000), queue: 30 * s, answer: 3 * s, took: 3 * s},
		"HandshakeTimeout":      {probed: holding(1000), queue: 30 * s, host: 10 * s, took: 10 * s},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				w := newWorld(t)
				w.probed = c.probed
				w.host("b", queued(c.queue))
				o := w.options()
				o.AnswerTimeout, o.HandshakeTimeout = c.answer, c.host
				began := time.Now()
				conn, err := Dial(t.Context(), "ws://b/", o)
				if took := time.Since(began); took != c.took || errors.Is(err, context.DeadlineExceeded) != (c.took < c.queue) {
					t.Errorf("%v after %v, want %v", err, took, c.took)
				}
				if err == nil {
					mustClose(t, conn)
				}
			})
		})
	}
}

func TestNextAddressWaitsWhileTheHandshakeIsHeld(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t)
		w.several(stopped, echoServer)
		w.probed = func(p *peer) {
			if _, has := p.req.Header("Authorization"); has || string(p.req.RawPath) != "/a%2Fb/;a/wait" {
				t.Errorf("probe:\n%s", p.buf)
			}
			holding(20)(p)
		}
		o := w.options()
		o.Rand, o.Header = func() float64 { return 0 }, http.Header{"Authorization": {"Bearer x"}}
		began := time.Now()
		conn, err := Dial(t.Context(), "ws://user:secret@b/a%2Fb/?token=x", o)
		if err != nil {
			t.Fatal(err)
		}
		if took, want := time.Since(began), answerLead/2+19*time.Second+heldLead; took != want {
			t.Errorf("took %v, want %v", took, want)
		}
		mustClose(t, conn)
	})
}
