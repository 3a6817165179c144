//go:build darwin || dragonfly || freebsd || linux || openbsd

package engine

import (
	"bytes"
	"fmt"
	"testing"
)

func TestBurstOfDialsSendsFirstBytesInOrder(t *testing.T) {
	for _, mode := range []SendMode{SendRing, SendForcedBatch, SendForcedRing} {
		t.Run(fmt.Sprint(mode), func(t *testing.T) {
			const dials = 40
			e := start(t, Options{Loops: 1, Sends: mode})
			l, server := e.Loop(0), listen(t, e, echoSend.on)
			results := make(chan bool, dials)
			onLoop(t, l, func() {
				for i := range dials {
					size := []int{0, 200, maxBatchedCopy, 2 * chunkMax}[i%4]
					l.Dial(server.Addr(), patience, expectEcho(pattern(size+1), results))
				}
			})
			for range dials {
				if !receive(t, "echo", results) {
					t.Error("an echo differs from what was written")
				}
			}
			if n := exactStats(e).Pending; n != 0 {
				t.Errorf("%d bytes count as pending", n)
			}
		})
	}
}

// expectEcho writes message while its conn is connecting, apart from the last byte, which follows once it is connected.
func expectEcho(message []byte, results chan<- bool) func(*Conn) Handler {
	return func(c *Conn) Handler {
		last := len(message) - 1
		c.Write(message[:last])
		var echo []byte
		return (&funcs{
			connected: func(c *Conn) { c.Write(message[last:]) },
			data: func(c *Conn, p []byte) {
				echo = append(echo, p...)
				if len(echo) >= len(message) {
					results <- bytes.Equal(echo, message)
					c.Close()
				}
			},
		}).on(c)
	}
}
