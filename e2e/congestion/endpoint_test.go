//go:build linux

package congestion

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"strconv"
	"sync"
	"time"

	"github.com/gobwas/ws"

	"github.com/kzfast/kzfast/e2e/harness"
)

const (
	replyBytes = 20
	readPause  = 300 * time.Millisecond
	// pongPatience is how long nothing must have moved before a pong counts as missing.
	pongPatience = 6 * time.Second
	pollInterval = 25 * time.Millisecond
)

var (
	errProtocol = errors.New("protocol violation")
	errEnded    = errors.New("the peer has closed, or the connection has failed")
)

// An endpoint plays a role as an application on a correct WebSocket library does. It reads frames in order, answers a ping
// after the frame under way and a Close after the message under way, and goes on reading after its own Close.
type endpoint struct {
	role
	transport transport
	peer      *endpoint // whose messages it receives
	origin    int       // offset of its first byte, for [payload]
	activity  *activity
	wake      chan struct{} // tells the writer that the reader has work for it

	// Owned by the writer.
	owesPing bool
	pings    int

	mu          sync.Mutex
	owedPong    []byte // nil if none is owed
	owedReplies int
	awaitedPong string // empty if the latest ping has been answered
	account
}

// run returns when the closing handshake is over or the connection has failed. The steps begin when start is closed.
func (e *endpoint) run(start <-chan struct{}) {
	var reader sync.WaitGroup
	reader.Go(e.read)
	e.write(start)
	reader.Wait()
	e.transport.finish()
	e.update(func() { e.finishedAt = time.Now() })
}

func (e *endpoint) read() {
	if e.neverReads {
		harness.Holds(harness.Patience, func() bool { return e.peer.snapshot().told != 0 })
		e.update(func() { e.told, e.toldAt = ws.StatusAbnormalClosure, time.Now() })
		return
	}
	for {
		ev, err := e.transport.receive()
		switch {
		case err != nil:
			e.update(func() { e.told, e.toldAt, e.readErr = ws.StatusAbnormalClosure, time.Now(), err })
			e.transport.abort()
			return
		case ev.op == ws.OpClose:
			e.update(func() { e.told, e.toldAt = ev.code, time.Now() })
			return
		case ev.op == ws.OpPing:
			e.update(func() { e.owedPong = append([]byte{}, ev.payload...) })
		case ev.op == ws.OpPong:
			e.update(func() {
				if e.awaitedPong == string(ev.payload) {
					e.awaitedPong = ""
				}
			})
		default:
			e.consume(ev)
		}
	}
}

// consume records a message, and takes as long over it as the role says.
func (e *endpoint) consume(ev event) {
	e.activity.touch()
	e.mu.Lock()
	if e.firstCorrupt == 0 && !bytes.Equal(ev.payload, payload(e.peer.origin+e.receivedBytes, len(ev.payload))) {
		e.firstCorrupt = len(e.received) + 1
	}
	e.received = append(e.received, message{len(ev.payload), ev.op == ws.OpText})
	e.receivedBytes += len(ev.payload)
	count, isOpen := len(e.received), e.closedAt.IsZero()
	e.mu.Unlock()

	if count == e.pauseAfter {
		time.Sleep(readPause)
	}
	if count <= e.replies && isOpen {
		time.Sleep(e.work)
		e.update(func() { e.owedReplies++ })
	}
}

func (e *endpoint) write(start <-chan struct{}) {
	code, err := e.play(start)
	if errors.Is(err, errEnded) { // a transport may learn of the end before the reader does
		harness.Holds(hangPatience, func() bool { return e.snapshot().told != 0 })
	}
	if err == nil || errors.Is(err, errEnded) {
		err = e.close(code)
	}
	e.update(func() { e.writeErr = err })
}

// close answers the peer's Close if one has been read, and otherwise closes with code.
func (e *endpoint) close(code ws.StatusCode) error {
	e.mu.Lock()
	code = cmp.Or(e.told, code)
	if code == ws.StatusAbnormalClosure {
		e.mu.Unlock()
		return nil
	}
	e.closedWith, e.closedAt, e.closedFirst = code, time.Now(), e.told == 0
	e.mu.Unlock()
	return e.transport.close(code)
}

// play takes the steps up to a Close, and returns its code. Without one it serves the peer until the connection ends.
func (e *endpoint) play(start <-chan struct{}) (ws.StatusCode, error) {
	if err := e.serveUntil(func() bool { return isClosed(start) }); err != nil {
		return 0, err
	}
	for _, s := range e.steps {
		if err := e.serve(); err != nil {
			return 0, err
		}
		if s.kind == sendClose {
			return s.code, nil
		}
		if err := e.take(s); err != nil {
			return 0, err
		}
		e.activity.touch()
	}
	e.update(func() { e.playedAt = time.Now() })
	return 0, e.serveUntil(func() bool { return false })
}

func (e *endpoint) take(s step) error {
	if s.kind == sendMessage {
		return e.send(s.message, s.fragments)
	}
	if err := e.flushPing(); err != nil {
		return err
	}
	switch s.kind {
	case sendPing:
		e.owesPing = true
	case awaitPong:
		return e.awaitPong()
	case sleep:
		end := time.Now().Add(s.pause)
		return e.serveUntil(func() bool { return time.Now().After(end) })
	case restart:
		e.update(func() { e.awaitedPong, e.owedPong = "", nil })
		return e.transport.(*restartingServer).restart()
	case awaitPeer:
		return e.serveUntil(e.hasAllOfPeer)
	}
	return nil
}

func (e *endpoint) send(m message, fragments int) error {
	if fragments == 1 {
		if err := e.flushPing(); err != nil {
			return err
		}
	}
	op := ws.OpBinary
	if m.isText {
		op = ws.OpText
	}
	e.mu.Lock()
	e.sent = append(e.sent, m)
	p := payload(e.origin+e.sentBytes, m.size)
	e.mu.Unlock()
	if err := e.transport.send(op, p, fragments, e.flushControl); err != nil {
		return err
	}
	e.update(func() { e.sentBytes, e.sentAt = e.sentBytes+m.size, append(e.sentAt, time.Now()) })
	return nil
}

func (e *endpoint) awaitPong() error {
	return e.serveUntil(func() bool {
		e.mu.Lock()
		defer e.mu.Unlock()
		e.missedPong = e.awaitedPong != "" && e.activity.idle() > pongPatience
		return e.awaitedPong == "" || e.missedPong
	})
}

func (e *endpoint) hasAllOfPeer() bool {
	peer := e.peer.snapshot()
	return (e.peer == e || !peer.playedAt.IsZero()) && e.snapshot().receivedBytes >= peer.sentBytes
}

// serveUntil answers the peer until isDone reports true.
func (e *endpoint) serveUntil(isDone func() bool) error {
	poll := time.NewTicker(pollInterval)
	defer poll.Stop()
	for {
		if err := e.serve(); err != nil || isDone() {
			return err
		}
		select {
		case <-e.wake:
		case <-poll.C:
		}
	}
}

// serve writes the pong and the replies that are owed. It returns [errEnded] once the reader has ended.
func (e *endpoint) serve() error {
	for {
		if err := e.flushPong(); err != nil {
			return err
		}
		e.mu.Lock()
		hasEnded, owesReply := e.told != 0, e.owedReplies > 0
		e.owedReplies = max(e.owedReplies-1, 0)
		e.mu.Unlock()
		if hasEnded {
			return errEnded
		}
		if !owesReply {
			return nil
		}
		if err := e.send(message{size: replyBytes}, 1); err != nil {
			return err
		}
	}
}

func (e *endpoint) flushControl() error { return errors.Join(e.flushPong(), e.flushPing()) }

func (e *endpoint) flushPong() error {
	e.mu.Lock()
	p := e.owedPong
	e.owedPong = nil
	e.mu.Unlock()
	if p == nil {
		return nil
	}
	return e.transport.control(ws.OpPong, p)
}

func (e *endpoint) flushPing() error {
	if !e.owesPing {
		return nil
	}
	e.owesPing = false
	e.pings++
	p := "ping " + strconv.Itoa(e.pings)
	e.update(func() { e.awaitedPong = p })
	switch err := e.transport.control(ws.OpPing, []byte(p)); {
	case errors.Is(err, errors.ErrUnsupported):
		e.update(func() { e.awaitedPong = "" })
	case err != nil:
		return fmt.Errorf("%s: %w", p, err)
	}
	return nil
}

// update calls change under the lock, and wakes the writer.
func (e *endpoint) update(change func()) {
	e.mu.Lock()
	change()
	e.mu.Unlock()
	notify(e.wake)
}

func (e *endpoint) snapshot() account {
	e.mu.Lock()
	defer e.mu.Unlock()
	return e.account
}

func notify(c chan<- struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}

func isClosed(c <-chan struct{}) bool {
	select {
	case <-c:
		return true
	default:
		return false
	}
}
