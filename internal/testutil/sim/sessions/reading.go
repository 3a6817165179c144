//go:build linux

package sessions

import (
	"fmt"
	"slices"
	"time"
)

const (
	readBytes = 64 << 10
	// replyTime is the work for one reply. It outlasts a round trip, so a reset that one reply provokes fails the next.
	replyTime = time.Millisecond
	// restartTime is how long a backend that hands over keeps the next handshake waiting.
	restartTime = 2 * time.Second
)

// readWhile handles input while a condition holds, and reports whether the session is still open.
func (p *peer) readWhile(condition func() bool) bool {
	for condition() {
		p.pauseOnce()
		limit := min(readBytes, p.messageEnd-p.handled)
		in, v := p.link.read(limit)
		if v == violation {
			p.stage.Failf("corrupt", "the %s received an invalid frame after %d bytes", p.name, p.handled)
			v = broken
		}
		if v == untold && !p.handle(in) {
			v = broken
		}
		if v != untold {
			p.end(v)
			return false
		}
	}
	return true
}

func (p *peer) pauseOnce() {
	isRestartDue := slices.ContainsFunc(p.restartsAfter, func(messages int) bool { return p.messages < messages })
	if p.pace.pause == 0 || p.hasPaused || p.handled < p.pace.pauseAfter || isRestartDue {
		return
	}
	p.hasPaused = true
	p.stage.Notef("stops reading for %v", p.pace.pause)
	time.Sleep(p.pace.pause)
	p.stage.noteActivity()
}

// handle checks and counts a piece. It reports false if a reply fails, which ends a server's handler.
func (p *peer) handle(in piece) bool {
	if text := mismatch(p.sender.stream, p.handled, in.data); text != "" {
		p.stage.Failf("corrupt", "the %s received %s", p.name, text)
		return false
	}
	p.handled, p.handledAt = p.handled+len(in.data), p.stage.now()
	p.noteHandling()
	if p.stage.keepsBoundaries && (p.handled > p.messageEnd || in.endsMessage && p.handled < p.messageEnd) {
		p.stage.Failf("corrupt", "message %d at the %s does not end at byte %d", p.messages+1, p.name, p.messageEnd)
		return false
	}
	for p.handled >= p.messageEnd {
		p.noteHandling()
		p.messages++
		p.messageEnd += p.sender.size(p.messages)
		time.Sleep(p.pace.perMessage)
		if !p.replies {
			continue
		}
		time.Sleep(replyTime)
		if !p.send() {
			return false
		}
	}
	return true
}

// noteHandling counts the current message as activity, unless it is one of a ticker without end.
func (p *peer) noteHandling() {
	if p.sender.ticks >= 0 || p.messages < len(p.sender.sizes) {
		p.stage.noteActivity()
	}
}

// end takes the verdict, and answers it in the script's manner.
func (p *peer) end(v verdict) {
	p.tell(v)
	isExchange := p.response != "" || p.sender.response == "ends-early"
	if isExchange && v != broken {
		p.finishExchange()
	}
	p.isEnding = true
	switch {
	case v == broken && p.wire.http2 != nil: // the second stream goes on
		p.link.finish()
		return
	case v == broken:
		p.wire.closeAll()
		return
	case p.manner == "mute":
		return
	case p.manner == "other-code":
		v = otherCode
	}
	p.close(v)
	p.link.finish()
}

func (p *peer) commitFault() {
	p.stage.Notef("%s after %d bytes", p.manner, p.handled)
	switch p.manner {
	case "error-code":
		p.close(failure)
		go p.discardInput()
	case "half-closes":
		p.isEnding = true
		p.takeTurn()()
		p.wire.closeWrite()
	case "resets":
		p.wire.reset()
	default:
		p.wire.host.Unplug()
	}
	p.isEnding, p.faultAt = true, p.stage.now()
	p.stage.noteActivity()
	p.stage.wake()
}

// discardInput reads up to the answer to this end's Close frame, and releases the connection.
func (p *peer) discardInput() {
	discardUntilEnd(p.link)
	p.link.finish()
}

func discardUntilEnd(l link) (v verdict) {
	for v == untold {
		_, v = l.read(readBytes)
	}
	return v
}

// restart handles messages until they are that many, and hands the client over, as kz:handover resume describes. On a direct
// connection it only takes as long. It reports whether the session is still open.
func (p *peer) restart(messages int) bool {
	earlier := p.messages // Each connection counts its own.
	if !p.readWhile(func() bool { return p.messages < messages }) {
		return false
	}
	time.Sleep(100 * time.Millisecond)
	w, ok := p.link.(*webSocket)
	if !ok || p.reopen == nil {
		time.Sleep(restartTime)
		return true
	}
	p.stage.Notef("restarts after %d messages", p.messages)
	p.restartAt, p.wire.acceptsAt, p.wire.bytesPerSecond = p.stage.now(), time.Now().Add(restartTime), 0
	_ = w.closeWithReason(restart, fmt.Sprintf("#%d", p.messages-earlier)) // after a failure, no further connection comes
	p.isHandoverUnanswered = discardUntilEnd(p.link) == broken
	p.link.finish()
	p.link = p.reopen()
	p.restartAt, p.wire.bytesPerSecond = 0, p.pace.bytesPerSecond
	p.resumedAt = p.stage.now()
	p.stage.noteActivity()
	return true
}
