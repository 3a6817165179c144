package client

import (
	"strconv"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/kzfast/kzfast/wsproto"
)

func TestOnlyAnAnsweredCloseConfirmsMessages(t *testing.T) {
	for timeout, want := range map[time.Duration]wsproto.Code{time.Second: 1006, time.Minute: 1000} {
		synctest.Test(t, func(t *testing.T) {
			c := dialTo(t, func(o *Options) { o.CloseTimeout = timeout }, func(p *peer) {
				p.accept()
				p.next()
				p.next()
				time.Sleep(20 * time.Second)
				p.close(1000, "")
			})
			if err := c.Write(t.Context(), Text("last")); err != nil {
				t.Fatal(err)
			}
			mustClose(t, c)
			if e := endOf(t, c); e.Code != want {
				t.Errorf("CloseTimeout %v: got %v, want %d", timeout, e, want)
			}
		})
	}
}

// readUntil reads up to the control message with that letter.
func (p *peer) readUntil(letter string) {
	for _, payload, ok := p.next(); ok && !strings.HasPrefix(string(payload), markSign+letter); {
		_, payload, ok = p.next()
	}
}

func TestOnlyItsOwnCodeConfirmsTheMessagesOfASession(t *testing.T) {
	for name, tt := range map[string]struct {
		messages int
		answer   func(*peer)
		want     wsproto.Code
	}{
		"an echo":                         {1, func(p *peer) { p.close(4000, "") }, 4000},
		"another code":                    {1, func(p *peer) { p.close(1011, "") }, 1011},
		"a lost connection":               {1, func(*peer) {}, 1006},
		"a lost connection, nothing sent": {0, func(*peer) {}, 1006},
	} {
		synctest.Test(t, func(t *testing.T) {
			_, c := newGateway(t, func(p *peer) {
				p.readUntil("E")
				p.frame(wsproto.OpText, markSign+"Asecret "+strconv.Itoa(tt.messages+1))
				tt.answer(p)
				p.Close()
			}, nil)
			for range tt.messages {
				if err := c.Write(t.Context(), Text("last")); err != nil {
					t.Fatal(err)
				}
			}
			if err := c.Close(4000, ""); err != nil {
				t.Fatal(err)
			}
			if e := endOf(t, c); e.Code != tt.want || e.Remote {
				t.Errorf("%s: got %+v, want %d", name, e, tt.want)
			}
		})
	}
}
