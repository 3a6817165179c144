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
