//go:build darwin || dragonfly || freebsd || linux || openbsd

package engine

import (
	"bytes"
	"math/rand/v2"
	"testing"
)

// Events are edge-triggered, so input that arrives during a pause must be delivered without any further input.
func TestInputAroundPausesIsDelivered(t *testing.T) {
	const bufferBytes = 1024
	e := start(t, Options{Loops: 1, ReadBuffer: bufferBytes})
	l := e.Loop(0)
	for seed := range uint64(100) {
		random := rand.New(rand.NewPCG(seed, 0))
		conns, ended := make(chan *Conn, 1), make(chan []byte, 1)
		var received []byte
		pausesOnData := seed%2 == 0
		handler := &funcs{
			data: func(c *Conn, p []byte) {
				received = append(received, p...)
				if pausesOnData {
					c.Pause()
				}
			},
			eof: func(c *Conn) {
				ended <- received
				c.Close()
			},
		}
		client := dial(t, listen(t, e, func(c *Conn) Handler {
			conns <- c
			return handler.on(c)
		}).Addr())
		c := receive(t, "conn", conns)
		var sent []byte
		for range 12 {
			switch random.IntN(3) {
			case 0:
				onLoop(t, l, c.Pause)
			case 1:
				onLoop(t, l, c.Resume)
			default:
				piece := pattern([]int{1, bufferBytes, 3 * bufferBytes}[random.IntN(3)])
				sent = append(sent, piece...)
				if _, err := client.Write(piece); err != nil {
					t.Fatal(err)
				}
			}
		}
		if err := client.CloseWrite(); err != nil {
			t.Fatal(err)
		}
		onLoop(t, l, func() {}) // The loop takes the event of the FIN first.
		onLoop(t, l, func() {
			pausesOnData = false
			c.Resume()
		})
		if got := receive(t, "EOF", ended); !bytes.Equal(got, sent) {
			t.Fatalf("seed %d: received %d bytes, want %d", seed, len(got), len(sent))
		}
	}
}
