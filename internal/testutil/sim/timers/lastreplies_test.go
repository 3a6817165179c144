//go:build linux

package timers

import (
	"context"
	"net"
	"testing"
	"time"

	"github.com/gobwas/ws"
	"github.com/gobwas/ws/wsutil"

	"github.com/kzfast/kzfast/client"
)

// A slowConn reads 10 kB in a second.
type slowConn struct{ net.Conn }

func (c slowConn) Read(p []byte) (int, error) {
	n, err := c.Conn.Read(p[:min(len(p), 1000)])
	time.Sleep(time.Duration(n) * 100 * time.Microsecond)
	return n, err
}

func dialSlowly(ctx context.Context, network, address string) (net.Conn, error) {
	c, err := new(net.Dialer).DialContext(ctx, network, address)
	if err != nil {
		return nil, err
	}
	return slowConn{c}, nil
}

// replyToClose serves a WebSocket that sends 1 kB messages between the client's Close frame and its answer.
func replyToClose(c net.Conn, replies int) {
	defer c.Close()
	if _, err := ws.Upgrade(c); err != nil {
		return
	}
	for {
		messages, err := wsutil.ReadClientMessage(c, nil)
		if err != nil {
			return
		}
		if messages[0].OpCode != ws.OpClose {
			continue
		}
		for range replies {
			wsutil.WriteServerBinary(c, make([]byte, 1000))
		}
		wsutil.WriteServerMessage(c, ws.OpClose, messages[0].Payload)
		return
	}
}

// The client acknowledges the replies while it reads them. After the gateway's exit, that would provoke a reset.
func TestStopWaitsForAResumableClientThatReadsItsLastReplies(t *testing.T) {
	simulate(t, func(r *rig) {
		const replies = 100
		r.listen("backend", func(l net.Listener) {
			for c, err := l.Accept(); err == nil; c, err = l.Accept() {
				go replyToClose(c, replies)
			}
		})
		gateway := r.start("gw1", service("app", "ws://{ip}/", "proxy", "connect", webSocketBackend, "properties", shortGrace))
		ctx := context.Background()
		c, err := client.Dial(ctx, "ws://"+gateway.ip+"/", client.Options{DialContext: dialSlowly, CloseTimeout: patience})
		r.must(err)
		r.must(c.Write(ctx, client.Text(greeting)))
		time.Sleep(time.Second)
		go c.Close(4000, "")
		time.Sleep(100 * time.Millisecond)
		go gateway.Terminate()
		got := 0
		for _, err = c.Read(ctx); err == nil; _, err = c.Read(ctx) {
			got++
		}
		if got != replies {
			r.errorf("got %d of %d replies, and then %v", got, replies, err)
		}
		time.Sleep(time.Second)
	})
}
