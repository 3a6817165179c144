package client

import (
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/kzfast/kzfast/wsproto"
)

// control sends a control message of the session that newGateway has begun.
func (p *peer) control(letter, fields string) {
	p.frame(wsproto.OpText, markSign+letter+"secret "+fields)
}

// takeUntilAnswer returns the client's messages up to the acknowledgement with the given count.
func (p *peer) takeUntilAnswer(count int) (messages []string) {
	for {
		op, payload, ok := p.next()
		switch text := string(payload); {
		case !ok, text == fmt.Sprint(markSign, "Asecret ", count):
			return messages
		case op == wsproto.OpPing:
			p.frame(wsproto.OpPong, text)
		case !strings.HasPrefix(text, markSign):
			messages = append(messages, text)
		}
	}
}

func mustWrite(t *testing.T, c *Conn, messages ...string) {
	t.Helper()
	for _, m := range messages {
		if err := c.Write(t.Context(), Text(m)); err != nil {
			t.Fatal(err)
		}
	}
}

func TestHeldMessagesPrecedeTheAnswerToTheEnd(t *testing.T) {
	messages := []string{"a", "b", "c"}
	for code, want := range map[wsproto.Code][]string{1000: messages, 1001: messages, 1012: nil} {
		synctest.Test(t, func(t *testing.T) {
			got := make(chan []string, 1)
			_, c := newGateway(t, func(p *peer) {
				time.Sleep(time.Second) // in which the client cannot write
				p.control("E", fmt.Sprintf("%d done", code))
				time.Sleep(time.Second)
				got <- p.takeUntilAnswer(1)
				go p.close(code, "") // the only confirmation of a gateway whose timer has not fired
				p.next()
			}, nil)
			defer c.abandon()
			mustWrite(t, c, messages...)
			if e := endOf(t, c); e.Code != code || e.Reason != "done" || !e.Remote || e.Err != nil {
				t.Errorf("got %+v, want a close with %d", e, code)
			}
			if got := <-got; !slices.Equal(got, want) {
				t.Errorf("%d: the gateway got %q, want %q", code, got, want)
			}
		})
	}
}

func TestEndWithUndeliveredMessagesIsAFailure(t *testing.T) {
	readMessage := func(p *peer) {
		p.next() // the acknowledgement of the greeting
		p.next()
	}
	closeWhileAway := func(end string) func(*peer, func()) {
		return func(p *peer, accept func()) {
			accept()
			p.next()
			p.control("C", "00")
			p.control("E", end)
			p.takeUntilAnswer(1)
		}
	}
	for name, tt := range map[string]struct {
		first    func(*peer)
		next     func(*peer, func())
		isCloser bool
		want     wsproto.Code
	}{
		"the backend closes while the client is away": {first: readMessage, next: closeWhileAway("1000 "), want: 1006},
		"it has a code of its own":                    {first: readMessage, next: closeWhileAway("4000 "), want: 1006},
		"it has no code":                              {first: readMessage, next: closeWhileAway("1005 "), want: 1006},
		"its code is no success":                      {first: readMessage, next: closeWhileAway("1001 "), want: 1001},
		"the client has closed too":                   {first: readMessage, next: closeWhileAway("1000 "), isCloser: true, want: 1006},
		"the gateway stops waiting": {want: 1006, first: func(p *peer) {
			readMessage(p)
			p.control("E", "1000 ")
			p.control("A", "00")
			p.takeUntilAnswer(1)
		}},
		"the connection is lost behind the end": {want: 1006, first: func(p *peer) {
			readMessage(p)
			p.control("E", "1000 ")
		}},
		"a proxy's Close frame follows the answer": {want: 1006, first: func(p *peer) {
			readMessage(p)
			p.control("E", "1000 ")
			p.takeUntilAnswer(1)
			p.close(1001, "")
		}},
		"an acknowledgement follows the answer": {want: 1000, first: func(p *peer) {
			readMessage(p)
			p.control("E", "1000 ")
			p.takeUntilAnswer(1)
			p.control("A", "1")
			p.next()
		}},
		"a kick overtakes the message": {want: 1006, first: func(p *peer) {
			time.Sleep(time.Second)
			p.control("X", "1000 ")
		}},
		"a kick follows the message": {want: 1000, first: func(p *peer) {
			readMessage(p)
			p.control("X", "1000 ")
		}},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				_, c := newGateway(t, tt.first, tt.next)
				defer c.abandon()
				mustWrite(t, c, "a")
				if tt.isCloser {
					if err := c.Close(1000, ""); !errors.Is(err, ErrUndelivered) {
						t.Errorf("Close: got %v, want %v", err, ErrUndelivered)
					}
				}
				if e := endOf(t, c); e.Code != tt.want || errors.Is(e, ErrUndelivered) != (tt.want == 1006) {
					t.Errorf("got %v, want %d", e, tt.want)
				}
			})
		})
	}
}

func TestAnswerToTheEndWaitsForTheReader(t *testing.T) {
	for unread, want := range map[int]time.Duration{inboxSize: 0, inboxSize + 1: 3 * time.Second} {
		synctest.Test(t, func(t *testing.T) {
			began, answered := time.Now(), make(chan time.Duration, 1)
			_, c := newGateway(t, func(p *peer) {
				for range unread {
					p.frame(wsproto.OpText, "news")
				}
				p.control("E", "1000 ")
				p.takeUntilAnswer(unread + 1)
				answered <- time.Since(began)
			}, nil)
			defer c.abandon()
			time.Sleep(3 * time.Second)
			if e, got := endOf(t, c), <-answered; e.Code != 1000 || got != want {
				t.Errorf("%d unread messages: got %v, answered after %v, want %v", unread, e, got, want)
			}
		})
	}
}

// A resetConn fails its writes once its peer has closed, as a socket does that still holds input.
type resetConn struct {
	net.Conn
	isReset *atomic.Bool
}

func (c resetConn) Write(p []byte) (int, error) {
	if c.isReset.Load() {
		return 0, syscall.EPIPE
	}
	return c.Conn.Write(p)
}

func TestFailedAcknowledgementLosesNoLastReply(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const replies = 10
		w, isReset := newWorld(t), new(atomic.Bool)
		w.host("g", func(p *peer) {
			word, _ := p.req.Header(sessionHeader)
			p.accept(sessionHeader + ": " + string(word))
			p.frame(wsproto.OpText, markSign+"S"+string(word)+" secret id 4096 30000")
			p.readUntil("E")
			isReset.Store(true)
			p.control("A", "1")
			for range replies {
				time.Sleep(100 * time.Millisecond)
				p.frame(wsproto.OpText, strings.Repeat("x", 2000))
			}
			p.close(4000, "")
		})
		o := w.options()
		o.DialContext = func(ctx context.Context, network, address string) (net.Conn, error) {
			c, err := w.dial(ctx, network, address)
			return resetConn{c, isReset}, err
		}
		c, err := Dial(t.Context(), "ws://g/", o)
		if err != nil {
			t.Fatal(err)
		}
		if err := c.Close(4000, ""); err != nil {
			t.Error(err)
		}
		if got, e := c.inbox.len(), endOf(t, c); got != replies || e.Code != 4000 {
			t.Errorf("got %d of %d replies, and then %v", got, replies, e)
		}
	})
}

func TestClientReportsMessagesThatNoConnectionWillCarry(t *testing.T) {
	for name, end := range map[string]string{"the backend's code is final": "4000 ", "Close precedes the next connection": "1001 "} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				w := newWorld(t)
				var hasBegun atomic.Bool
				w.host("g", func(p *peer) {
					token, _ := p.req.Header(sessionHeader)
					switch word, _, isReturn := strings.Cut(string(token), "."); {
					case isReturn:
						p.accept(sessionHeader + ": " + word)
						p.frame(wsproto.OpText, markSign+"R"+word)
						p.next()
						p.control("C", "00")
						p.control("E", end)
						p.takeUntilAnswer(1)
					case hasBegun.Swap(true):
						p.status("503 Service Unavailable")
					default:
						p.accept(sessionHeader + ": " + word)
						p.frame(wsproto.OpText, markSign+"S"+word+" secret id 4096 30000")
						p.next() // the acknowledgement
						p.next() // the message, which the gateway does not get
					}
				})
				var last State
				c, _ := New("ws://g/", w.options(), Handlers{State: func(s State) {
					if last = s; s.Phase == Open {
						mustWrite(t, s.Conn, "a")
					}
				}})
				done := make(chan error, 1)
				go func() { done <- c.Run(t.Context()) }()
				time.Sleep(time.Minute)
				closeErr, runErr := c.Close(1000, ""), <-done
				if isFinal := end == "4000 "; !errors.Is(closeErr, ErrUndelivered) || errors.Is(runErr, ErrUndelivered) != isFinal || isFinal && last.Code != 1006 {
					t.Errorf("Close returned %v, and Run %v after %+v", closeErr, runErr, last)
				}
			})
		})
	}
}
