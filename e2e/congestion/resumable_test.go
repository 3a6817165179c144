//go:build linux

package congestion

import (
	"bytes"
	"fmt"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/gobwas/ws"
)

const (
	sessionToken   = "congestion0123456789ab"
	controlPrefix  = "\uf0ff"
	messageCost    = 16 // bytes of the window, besides the payload
	ackInterval    = 500 * time.Millisecond
	secretLength   = 22
	sessionHeader  = "Kz-Session"
	controlMinimum = len(controlPrefix) + 1 + secretLength
)

// A resumable is the transport of a client with a session (docs/reference/protocol.md, "Resuming a WebSocket"). It keeps
// the window and acknowledges messages, but never reconnects: no script breaks a connection.
type resumable struct {
	*webSocket
	secret  string
	window  int           // bytes
	ackDue  chan struct{} // wakes acknowledge
	acked   chan struct{} // wakes send
	ended   chan struct{} // closed when nothing more is read
	writing sync.Mutex    // keeps control messages out of a fragmented message

	mu       sync.Mutex
	costs    []int // of all messages sent
	ackCount int   // how many of them are acknowledged
	received int
	unacked  int // cost of the received messages since the last acknowledgement
}

// beginSession reads the gateway's first message, and starts to acknowledge.
func beginSession(w *webSocket) (*resumable, error) {
	ev, err := w.receive()
	if err != nil {
		return nil, err
	}
	r := &resumable{webSocket: w, ackDue: make(chan struct{}, 1), acked: make(chan struct{}, 1), ended: make(chan struct{})}
	var id string
	if _, err := fmt.Sscanf(string(ev.payload), controlPrefix+"S"+sessionToken+" %s %s %d", &r.secret, &id, &r.window); err != nil {
		return nil, fmt.Errorf("first message %.80q: %w", ev.payload, err)
	}
	if err := r.sendCount('A'); err != nil {
		return nil, err
	}
	go r.acknowledge()
	return r, nil
}

// acknowledge runs until nothing more is read. Its acknowledgements are also the client's heartbeat.
func (r *resumable) acknowledge() {
	for {
		select {
		case <-r.ended:
			return
		case <-r.ackDue:
		case <-time.After(ackInterval):
		}
		if r.sendCount('A') != nil {
			return
		}
	}
}

func (r *resumable) receive() (event, error) {
	for {
		ev, err := r.webSocket.receive()
		if ev.op == ws.OpText && len(ev.payload) >= controlMinimum && bytes.HasPrefix(ev.payload, []byte(controlPrefix)) {
			if ev, err = r.interpret(string(ev.payload)); err == nil && ev.op != ws.OpClose {
				continue
			}
		}
		switch {
		case err != nil || ev.op == ws.OpClose:
			close(r.ended)
		case ev.op.IsData():
			r.count(len(ev.payload))
		}
		return ev, err
	}
}

func (r *resumable) count(size int) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.received++
	if r.unacked += size + messageCost; r.unacked >= r.window/4 {
		notify(r.ackDue)
	}
}

// interpret handles a control message. It returns a Close event for one that ends the session.
func (r *resumable) interpret(text string) (event, error) {
	field, _, _ := strings.Cut(strings.TrimSpace(text[controlMinimum:]), " ")
	n, err := strconv.Atoi(field)
	if err != nil {
		return event{}, fmt.Errorf("%w: control message %q", errProtocol, text)
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	switch text[len(controlPrefix)] {
	case 'A':
		r.ackCount = min(n, len(r.costs))
		notify(r.acked)
	case 'E':
		r.received++
		return event{op: ws.OpClose, code: ws.StatusCode(n)}, nil
	case 'X':
		return event{op: ws.OpClose, code: ws.StatusCode(n)}, nil
	}
	return event{}, nil
}

func (r *resumable) send(op ws.OpCode, payload []byte, fragments int, yield func() error) error {
	for hasAsked := false; !r.reserve(len(payload) + messageCost); hasAsked = true {
		if !hasAsked {
			if err := r.sendCount('Q'); err != nil {
				return err
			}
		}
		select {
		case <-r.ended:
			return errEnded
		case <-r.acked:
		case <-time.After(pollInterval):
		}
		if err := yield(); err != nil {
			return err
		}
	}
	r.writing.Lock()
	defer r.writing.Unlock()
	return r.webSocket.send(op, payload, fragments, yield)
}

// reserve takes room for a message in the window, and reports whether there was any.
func (r *resumable) reserve(cost int) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	total := cost
	for _, c := range r.costs[r.ackCount:] {
		total += c
	}
	if total > cost && total > r.window {
		return false
	}
	r.costs = append(r.costs, cost)
	return true
}

// close sends E, unless the gateway has ended the session.
func (r *resumable) close(code ws.StatusCode) error {
	if isClosed(r.ended) {
		return nil
	}
	r.writing.Lock()
	defer r.writing.Unlock()
	return r.sendControl('E', int(code))
}

// finish acknowledges the gateway's E, and closes the WebSocket.
func (r *resumable) finish() {
	r.sendCount('A')
	r.webSocket.close(ws.StatusNormalClosure)
}

func (r *resumable) sendCount(letter byte) error {
	r.writing.Lock()
	defer r.writing.Unlock()
	r.mu.Lock()
	count := r.received
	r.unacked = 0
	r.mu.Unlock()
	return r.sendControl(letter, count)
}

func (r *resumable) sendControl(letter byte, n int) error {
	return r.write(ws.Header{OpCode: ws.OpText, Fin: true}, fmt.Appendf(nil, "%s%c%s %d", controlPrefix, letter, r.secret, n))
}
