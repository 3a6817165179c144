package accept

import (
	"context"

	"golang.org/x/sys/unix"

	"github.com/kzfast/kzfast/engine"
	"github.com/kzfast/kzfast/internal/front"
	"github.com/kzfast/kzfast/internal/session"
)

// Activity counts the connections that a graceful shutdown waits for.
type Activity struct {
	Active int // with a request in flight, or with bytes that the peer has not acknowledged
	New    int // accepted, and without a request so far
}

// CloseIdle closes the HTTP/1 connections that are between two requests, sends GOAWAY on those that speak HTTP/2, and
// counts what is left. It visits every connection, so it is not for frequent use while there are many.
func (ls *Listeners) CloseIdle(ctx context.Context) (Activity, error) {
	all := Activity{New: ls.Engine.Shaking()}
	for i, w := range ls.Workers {
		var own Activity
		err := session.On(ctx, w.Worker, func() {
			ls.streams[i].Leave()
			own.Active = ls.streams[i].Unfinished()
			own.New = ls.streams[i].Silent()
			ls.Engine.Loop(i).Conns(func(_ int, c *engine.Conn, h engine.Handler) {
				switch state := front.CloseIfIdle(h); {
				case state == front.ConnActive, c.Sending():
					own.Active++
				case state == front.ConnNew:
					own.New++
				}
			})
		})
		if err != nil {
			return all, err
		}
		all.Active, all.New = all.Active+own.Active, all.New+own.New
	}
	return all, nil
}

// ResetOnExit is [front.Options.ResetOnExit]. A connection without a socket of its own needs nothing: its HTTP/2 stream
// or its tunnel lacks an orderly end when the process dies.
func ResetOnExit(t session.Transport, reset bool) {
	c, ok := t.(accepted)
	if !ok {
		return
	}
	var linger unix.Linger
	if reset {
		linger.Onoff = 1
	}
	_ = c.Control(func(fd int) error { return unix.SetsockoptLinger(fd, unix.SOL_SOCKET, unix.SO_LINGER, &linger) })
}
