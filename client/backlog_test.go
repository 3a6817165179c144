package client

import (
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/kzfast/kzfast/internal/testutil/integrity"
	"github.com/kzfast/kzfast/wsproto"
)

func TestUnsentMessagesGoToTheNextConnection(t *testing.T) {
	for _, end := range []string{"grace ends", "owner dies", "backend closes", "Reconnect"} {
		t.Run(end, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				w := newWorld(t)
				var hasBegun, isOwnerDead, hasBackendClosed atomic.Bool
				w.host("gateway", func(p *peer) {
					token, _ := p.req.Header(sessionHeader)
					switch word, _, isReturn := strings.Cut(string(token), "."); {
					case isReturn && isOwnerDead.Load():
						p.accept(sessionHeader + ": " + word)
						p.frame(wsproto.OpText, markSign+"X"+word+" 1006 ")
					case isReturn && hasBackendClosed.Load():
						p.accept(sessionHeader + ": " + word)
						p.frame(wsproto.OpText, markSign+"Csecret 01")
						p.next()                // the acknowledgement
						time.Sleep(time.Second) // in which the client could send its messages
						p.frame(wsproto.OpText, markSign+"Esecret 1001 ")
					case isReturn:
						p.status("503 Service Unavailable")
					case hasBegun.Swap(true):
						echoServer(p)
					default:
						p.accept(sessionHeader + ": " + word)
						p.frame(wsproto.OpText, markSign+"S"+word+" secret id 4096 30000")
						p.next() // the acknowledgement
						p.next() // the login, which must not be repeated
					}
				})
				var c *Client
				var got []string
				send := func(text string) {
					if err := c.Send(t.Context(), Text(text)); err != nil {
						t.Errorf("%s: %v", text, err)
					}
				}
				c, _ = New("ws://gateway/", w.options(), Handlers{
					Message: func(m Message) { got = append(got, string(m.Data)) },
					State: func(s State) {
						if s.Phase == Open {
							send("login")
						}
					},
				})
				done := make(chan error)
				go func() { done <- c.Run(t.Context()) }()
				time.Sleep(time.Second)
				for _, text := range []string{"a", "b", "c"} {
					send(text)
				}
				hasBackendClosed.Store(end == "backend closes")
				if isOwnerDead.Store(end == "owner dies"); end == "Reconnect" {
					c.Reconnect()
				}
				time.Sleep(time.Minute)
				send("d")
				_ = c.Close(wsproto.CodeNormal, "")
				if err, want := <-done, []string{"login", "a", "b", "c", "d"}; err != nil || !slices.Equal(got, want) {
					t.Errorf(integrity.Marker+"got %q, %v; want %q", got, err, want)
				}
			})
		})
	}
}
