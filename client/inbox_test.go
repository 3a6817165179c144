package client

import (
	"errors"
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/kzfast/kzfast/internal/testutil/integrity"
	"github.com/kzfast/kzfast/wsproto"
)

// A handler that sends much reads nothing meanwhile, and the peer waits until somebody reads.
func TestManyMessagesFromAHandler(t *testing.T) {
	const many = 5000
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t)
		w.host("b", echoServer)
		back := 0
		var c *Client
		c, err := New("ws://b/", w.options(), Handlers{
			State: func(s State) {
				if s.Phase != Open {
					return
				}
				for i := range many {
					if err := c.Send(t.Context(), Text(fmt.Sprint(i))); err != nil {
						t.Error(err)
						return
					}
				}
			},
			Message: func(m Message) {
				if string(m.Data) != fmt.Sprint(back) {
					t.Errorf(integrity.Marker+"got %s after %d", m.Data, back)
				}
				if back++; back == many {
					c.Close(wsproto.CodeNormal, "")
				}
			},
		})
		if err != nil {
			t.Fatal(err)
		}
		if err := c.Run(t.Context()); err != nil || back != many {
			t.Errorf("%s%v, %d messages came back", integrity.MarkRead(err), err, back)
		}
	})
}

// What nobody reads is not kept without end: the message that does not leave fails.
func TestSendingWithoutReadingFails(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := dialTo(t, nil, echoServer)
		c.inbox.bytes = maxInboxBytes - 100*perMessage
		sent, began := 0, time.Now()
		var err error
		for ; err == nil; sent++ {
			err = c.Write(t.Context(), Message{})
		}
		if !errors.Is(err, errUnread) || time.Since(began) < stallTimeout || sent < 100 {
			t.Errorf("%v after %d messages and %v", err, sent, time.Since(began))
		}
		mustClose(t, c)
	})
}

// An application that reads slowly and sends nothing holds the peer back.
func TestSlowReaderHoldsThePeerBack(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var written atomic.Int32
		c := dialTo(t, nil, func(p *peer) {
			p.accept()
			for ; written.Load() < 100; written.Add(1) {
				p.frame(wsproto.OpText, strings.Repeat("x", readBytes))
			}
			p.echo()
		})
		time.Sleep(time.Hour)
		if written.Load() > 2*inboxSize {
			t.Errorf("%d messages are under way", written.Load())
		}
		for range 100 {
			if _, err := c.Read(t.Context()); err != nil {
				t.Fatal(err)
			}
		}
		mustClose(t, c)
	})
}

// What the peer still says before its close frame is delivered, whoever closes.
func TestLastAnswersComeWhileClosing(t *testing.T) {
	const asked = 20
	for _, within := range []string{"a handler", "another goroutine"} {
		t.Run(within, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				w := newWorld(t)
				w.host("b", echoServer)
				closing := make(chan struct{})
				r := launch(t, w, w.options(), "ws://b/", func(r *run, s State) {
					if s.Phase != Open {
						return
					}
					for range asked {
						if err := r.Send(t.Context(), Text("x")); err != nil {
							t.Error(err)
						}
					}
					if within == "a handler" {
						r.Close(wsproto.CodeNormal, "")
					}
					close(closing)
				})
				<-closing
				r.Close(wsproto.CodeNormal, "")
				if err := <-r.err; err != nil {
					t.Error(err)
				}
				if got, want := r.story(), "connecting, open ws://b/"+strings.Repeat(", message x", asked)+", final 1000"; got != want {
					t.Errorf("got  %s\nwant %s", got, want)
				}
			})
		})
	}
	t.Run("a single connection", func(t *testing.T) {
		c := dialTo(t, nil, echoServer)
		for range inboxSize {
			if err := c.Write(t.Context(), Text("x")); err != nil {
				t.Fatal(err)
			}
		}
		mustClose(t, c)
		for range inboxSize {
			if m, err := c.Read(t.Context()); err != nil || string(m.Data) != "x" {
				t.Errorf("%q, %v", m.Data, err)
			}
		}
	})
}
