//go:build linux

package webapp

import (
	"fmt"
	"net"
	"testing"

	"github.com/gobwas/ws"
	"github.com/gobwas/ws/wsutil"

	"github.com/kzfast/kzfast/e2e/harness"
)

// OpenSockets is the number of WebSockets that [Sockets] has open at once.
const OpenSockets = 5

// Sockets keeps several WebSockets open, sends a request beside them, and then ends each in another way.
func Sockets(*testing.T) Application {
	return Application{
		run: func(t *testing.T, d *deployment) {
			c := newClient(t, d)
			var sockets [OpenSockets]*roomSocket
			for i := range sockets {
				sockets[i] = c.joinRoom(fmt.Sprint(i))
			}
			d.recordMetrics(t, "with open WebSockets")
			awaitResponse := c.callBesideSockets()

			sockets[0].send(ws.OpPing, clientPing)
			sockets[0].receive()
			sockets[0].send(ws.OpClose, string(ws.NewCloseFrameBody(4000, "bye")))
			sockets[0].receive()
			sockets[0].end()
			awaitResponse()
			for i, command := range []string{closeWithCode, closeWithoutCode} {
				s := sockets[1+i]
				s.send(ws.OpText, command)
				if m := s.receive(); m.OpCode == ws.OpClose {
					s.send(ws.OpClose, string(m.Payload))
				}
				s.end()
			}
			sockets[3].send(ws.OpClose, "")
			sockets[3].receive()
			sockets[3].end()
			sockets[4].end()
			d.recordFinalMetrics(t)

			last := c.joinRoom("crash") // after which the metrics depend on when the gateway checks the backend's health
			last.send(ws.OpText, crash)
			last.receive()
			last.end()
		},
		want: map[string]string{
			"client | room 0 | received":      `close code 4000`,
			"client | room 1 | received":      `close code 4001 "see you"`,
			"client | GET /api/once | status": "200",
		},
	}
}

// callBesideSockets sends a request, and records whether it has to wait for a backend connection. The returned function
// waits for the response.
func (c *client) callBesideSockets() (await func()) {
	const target = "/api/once" // which leaves no idle connection to expire
	done := make(chan struct{})
	go func() {
		defer close(done)
		c.call("GET", target, "")
	}()
	queued := true
	harness.Eventually(c.t, harness.Patience, func() bool {
		select {
		case <-done:
			queued = false
			return true
		default:
			return c.gateway.sums()["gateway_upstream_waiting"] > 0
		}
	}, "the request is neither served nor queued")
	c.seen.add("client", "GET "+target, "queued", queued)
	return func() { <-done }
}

// A roomSocket is a plain WebSocket in a room.
type roomSocket struct {
	*client
	room *room
	step string
	conn net.Conn
}

// joinRoom opens a WebSocket, and reads the greeting.
func (c *client) joinRoom(name string, header ...string) *roomSocket {
	s := &roomSocket{client: c, room: c.rooms.named(name), step: "room " + name}
	if s.conn = c.openSocket(s.step, "/api/rooms/"+name, header...); s.conn == nil {
		c.t.Fatalf("%s: the handshake has failed: %s", s.step, c.seen.value("client", s.step, "error"))
	}
	s.receive()
	return s
}

func (s *roomSocket) send(op ws.OpCode, payload string) {
	wsutil.WriteClientMessage(s.conn, op, []byte(payload))
}

// receive records the next message, pong or close frame, or the end of the connection.
func (s *roomSocket) receive() wsutil.Message {
	messages, err := wsutil.ReadServerMessage(s.conn, nil)
	if err != nil {
		s.seen.add("client", s.step, "received", "no close frame")
		return wsutil.Message{}
	}
	m := messages[len(messages)-1]
	switch m.OpCode {
	case ws.OpPing:
		s.send(ws.OpPong, string(m.Payload))
		return s.receive()
	case ws.OpClose:
		s.seen.add("client", s.step, "received", describeClose(m.Payload))
	default:
		s.seen.add("client", s.step, "received", fmt.Sprintf("%d %s", m.OpCode, m.Payload))
	}
	return m
}

// end closes the connection, and waits until the backend's has ended too.
func (s *roomSocket) end() {
	s.conn.Close()
	s.expectDeparture(s.t, s.step, s.room.newestLeft())()
}
