package client

import (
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
