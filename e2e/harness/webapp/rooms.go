//go:build linux

package webapp

import (
	"fmt"
	"net"
	"net/http"
	"strings"
	"sync"

	"github.com/gobwas/ws"
	"github.com/gobwas/ws/wsutil"
)

// A room is a backend's topic, with subscribers by WebSocket (/api/rooms/NAME) or event stream (/api/feeds/NAME). The backend
// greets each with its number, so a client can tell a resumed session from a new one. It sends nothing else by itself.
type room struct {
	mu          sync.Mutex
	subscribers []*subscriber
}

type subscriber struct {
	send func(text string) // nil once it has left
	left chan struct{}     // closed then
}

// rooms has a deployment's rooms by name.
type rooms struct{ byName sync.Map }

func (rs *rooms) named(name string) *room {
	r, _ := rs.byName.LoadOrStore(name, new(room))
	return r.(*room)
}

// join adds a subscriber and greets it. Calls of send come one at a time, and none after leave.
func (r *room) join(send func(string)) (leave func()) {
	r.mu.Lock()
	defer r.mu.Unlock()
	s := &subscriber{send: send, left: make(chan struct{})}
	r.subscribers = append(r.subscribers, s)
	send(fmt.Sprint("hello ", len(r.subscribers)))
	return func() {
		r.mu.Lock()
		defer r.mu.Unlock()
		s.send = nil
		close(s.left)
	}
}

func (r *room) publish(text string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, s := range r.subscribers {
		if s.send != nil {
			s.send(text)
		}
	}
}

// newestLeft returns a channel that is closed when the newest subscriber has left.
func (r *room) newestLeft() <-chan struct{} {
	r.mu.Lock()
	defer r.mu.Unlock()
	if len(r.subscribers) == 0 {
		return nil
	}
	return r.subscribers[len(r.subscribers)-1].left
}

func (d *deployment) serveRoomStream(w http.ResponseWriter, r *http.Request) {
	w.Header().Set("Content-Type", eventStream)
	leave := d.rooms.named(r.PathValue("name")).join(func(text string) {
		fmt.Fprintf(w, "data: %s\n\n", text)
		w.(http.Flusher).Flush()
	})
	defer leave()
	<-r.Context().Done()
}

// The messages on which the backend of a room acts. It echoes all others.
const (
	closeWithCode    = "close with a code"
	closeWithoutCode = "close without a code"
	crash            = "crash"
	keystroke        = "key " // a prefix; it gets no response
)

// clientPing tells the pings of a client from those that a gateway sends when it is time.
const clientPing = "from the client"

func (d *deployment) serveRoomSocket(w http.ResponseWriter, r *http.Request) {
	conn, _, _, err := ws.UpgradeHTTP(r, w)
	if err != nil {
		return
	}
	var writing sync.Mutex
	write := func(op ws.OpCode, payload []byte) {
		writing.Lock()
		defer writing.Unlock()
		conn.Write(ws.MustCompileFrame(ws.NewFrame(op, true, payload)))
	}
	name := r.PathValue("name")
	leave := d.rooms.named(name).join(func(text string) { write(ws.OpText, []byte(text)) })
	defer leave()
	defer conn.Close()
	d.converse("room "+name, conn, write)
}

// converse records what arrives on a WebSocket and responds to it, until the connection ends.
func (d *deployment) converse(step string, conn net.Conn, write func(ws.OpCode, []byte)) {
	keystrokes, isClosing := 0, false
	for {
		messages, err := wsutil.ReadClientMessage(conn, nil)
		if err != nil {
			d.seen.add("backend", step, "end", "no close frame")
			return
		}
		for _, m := range messages {
			switch text := string(m.Payload); {
			case m.OpCode == ws.OpClose:
				d.seen.add("backend", step, "end", describeClose(m.Payload))
				if !isClosing {
					write(ws.OpClose, m.Payload)
				}
				return
			case m.OpCode == ws.OpPing:
				if text == clientPing {
					d.seen.add("backend", step, "ping", text)
				}
				write(ws.OpPong, m.Payload)
			case m.OpCode == ws.OpPong:
			case text == fmt.Sprint(keystroke, keystrokes):
				keystrokes++
			case strings.HasPrefix(text, keystroke):
				d.seen.add("backend", step, "out of order", text)
			case text == crash:
				return
			case text == closeWithCode:
				isClosing = true
				write(ws.OpClose, ws.NewCloseFrameBody(4001, "see you"))
			case text == closeWithoutCode:
				isClosing = true
				write(ws.OpClose, nil)
			default:
				d.seen.add("backend", step, "keystrokes before "+text, keystrokes)
				write(m.OpCode, m.Payload)
			}
		}
	}
}

func describeClose(payload []byte) string {
	if len(payload) == 0 {
		return "close frame without a code"
	}
	code, reason := ws.ParseCloseFrameData(payload)
	return fmt.Sprintf("close code %d %q", code, reason)
}
