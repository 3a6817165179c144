//go:build linux

package sessions

import (
	"errors"
	"syscall"
	"time"

	"github.com/kzfast/kzfast/internal/testutil/sim/world"
)

// A link is an open session on some carrier. One goroutine may read while another writes.
type link interface {
	// read returns the next bytes of a message, which are valid until the next call, or else the verdict.
	read(limit int) (piece, verdict)
	write(message []byte) error
	// close ends this direction, with the code if the carrier has codes.
	close(code verdict) error
	// finish releases the connection after both directions have ended.
	finish()
}

// A piece is a part of the input.
type piece struct {
	data        []byte
	endsMessage bool
}

// A peer plays a script on a link, and keeps the account.
type peer struct {
	*script
	*account
	stage  *stage
	sender *script // of its input
	wire   *wire
	link   link
	// reopen waits for the connection that follows a restart. It is nil on a direct connection.
	reopen func() link

	turn       chan struct{} // holds a token while a message or a Close is written
	hasSpoken  chan struct{} // is closed when the traffic of the script has been sent
	messages   int           // handled
	messageEnd int           // the offset at which the sender's current message ends
	isEnding   bool          // no further message may be sent
	hasClosed  bool
	hasPaused  bool
}

// A stage is what the peers of one run share.
type stage struct {
	*world.World
	*record
	start           time.Time
	keepsBoundaries bool          // both carriers have messages
	changed         chan struct{} // wakes the operator when a peer has its verdict
}

func (s *stage) now() time.Duration { return time.Since(s.start) }

func (s *stage) noteActivity() { s.activeAt = max(s.activeAt, s.now()) }

func (p *peer) run(l link) {
	p.link, p.turn, p.messageEnd = l, make(chan struct{}, 1), p.sender.size(0)
	p.hasSpoken = make(chan struct{})
	if p.manner == "vanished" {
		time.Sleep(-p.stage.now() - 100*time.Millisecond)
		p.commitFault()
		return
	}
	time.Sleep(-p.stage.now())
	p.beganAt = p.stage.now()
	p.wire.bytesPerSecond = p.pace.bytesPerSecond
	for _, messages := range p.restartsAfter {
		if !p.restart(messages) {
			return
		}
	}
	if !p.respondsAtEnd() {
		go p.speak()
	}
	if w, ok := l.(*webSocket); ok && w.dialect.hasHeartbeats {
		go p.sendHeartbeats(w)
	}
	switch {
	case p.manner == "only-writes", p.response == "rejects":
	case p.manner == "leaves", !p.hasFault():
		p.readWhile(func() bool { return true })
	case p.readWhile(func() bool { return p.handled < p.faultAfter }):
		time.Sleep(p.faultDelay)
		p.commitFault()
	}
}

// speak sends what the script has, and then closes if this end is the closer, or ends its response early.
func (p *peer) speak() {
	for i := 0; i < len(p.sizes) && !p.isEnding; i++ {
		time.Sleep(p.interval)
		p.send()
	}
	for i := 0; i < p.pings && !p.isEnding; i++ {
		time.Sleep(pingInterval)
		p.ping()
	}
	for i := 0; i != p.ticks && !p.isEnding; i++ {
		time.Sleep(tickInterval)
		p.send()
	}
	close(p.hasSpoken)
	switch {
	case p.isCloser:
		time.Sleep(p.closeDelay)
	case p.response != "ends-early" && p.response != "rejects":
		return
	}
	if p.isEnding {
		return
	}
	p.close(p.code)
	if p.manner == "leaves" {
		p.leave()
	}
}

// leave closes the socket, as a process does that exits.
func (p *peer) leave() {
	p.stage.Notef("leaves after %d bytes", p.handled)
	p.leftAt = p.stage.now() + 1
	p.faultAt = p.leftAt
	p.tell(broken)
	p.wire.closeAll()
}

// send writes the next message unless the session is ending, and reports false if the write fails.
func (p *peer) send() bool {
	defer p.takeTurn()()
	if p.isEnding {
		return true
	}
	from, size := p.sent(), p.size(len(p.sends))
	p.sends = append(p.sends, send{p.stage.now(), from + size})
	err := p.write(p.stream[from : from+size])
	if err != nil {
		p.wasHeldUp = p.stage.now() > p.sends[len(p.sends)-1].at
		p.wasRefused = errors.Is(err, syscall.EPIPE) || errors.Is(err, syscall.ECONNRESET)
		p.sends, p.isEnding = p.sends[:len(p.sends)-1], true
		p.stage.Notef("a write failed after %d bytes: %v", from, err)
		if p.manner == "only-writes" {
			p.tell(broken)
			p.wire.closeAll()
		}
	}
	return err == nil
}

// write sends a message, and records whether that had to wait.
func (p *peer) write(message []byte) error {
	began, earlier := p.stage.now(), p.blockedUntil
	p.blockedUntil = horizon
	err := p.link.write(message)
	p.blockedUntil = earlier
	if now := p.stage.now(); now > began {
		p.blockedUntil = now
	}
	return err
}

func (p *peer) ping() {
	defer p.takeTurn()()
	if w, ok := p.link.(*webSocket); ok && !p.isEnding {
		w.onPong = func() { p.pongs++ }
		p.isEnding = w.ping() != nil
		p.stage.noteActivity()
	}
}

// close ends this direction behind the message under way.
func (p *peer) close(code verdict) {
	p.isEnding = true
	defer p.takeTurn()()
	if p.hasClosed {
		return
	}
	p.hasClosed = true
	if p.verdict == untold {
		p.closedAt = p.stage.now() + 1
	}
	p.stage.noteActivity()
	p.stage.Notef("closes with %v after %d bytes", code, p.sent())
	if err := p.link.close(code); err != nil {
		p.stage.Notef("the close failed: %v", err)
	}
}

func (p *peer) takeTurn() (release func()) {
	p.turn <- struct{}{}
	return func() { <-p.turn }
}

func (p *peer) tell(v verdict) {
	if p.verdict != untold {
		return
	}
	p.verdict, p.toldAt = v, p.stage.now()
	p.reason = receivedReason(p.link)
	p.stage.Notef("is told %v after %d bytes", v, p.handled)
	p.stage.wake()
}

func (s *stage) wake() {
	select {
	case s.changed <- struct{}{}:
	default:
	}
}
