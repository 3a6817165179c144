package front

import (
	"bytes"
	byteorder "encoding/binary"
	"math"
	"slices"

	"github.com/kzfast/kzfast/internal/httpproto/headers"
	"github.com/kzfast/kzfast/internal/httpproto/http1"
	"github.com/kzfast/kzfast/internal/resume"
	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/session/websocket"
	"github.com/kzfast/kzfast/wsproto"
	"github.com/kzfast/kzfast/wsproto/wsx"
)

// Signals is what a bridge needs to exchange control messages with kzfast's own clients: the greeting, heartbeats and the
// request to move. They pass between the server's messages, which stay undecoded. It is also its own snapshot, so the
// names of its fields are a format.
type Signals struct {
	Greets    bool   // the client waits for the directive to stay
	Heartbeat []byte // the message that the bridge echoes; nil for none
	Mover     string // the word of a client that can move, until it is asked to
	Deflate   bool   // the client may compress its heartbeats
	Progress  bool   // the client gets progress reports

	AwaitsFirst bool   // the bridge has greeted, and the server has sent nothing yet
	InMessage   bool   // the server's latest data frame does not end its message
	Owed        []byte // frames for the client that wait for the end of that message
	Held        []byte // the beginning of a client's frame that may be a heartbeat

	lastRead uint32 // the tick of the client's latest bytes
}

// signalsOf returns what a handshake asks for, or nil if it is not from one of our clients.
func signalsOf(head *http1.Request) *Signals {
	directed, _ := head.QueryParam(".kl")
	greets, heartbeat, mover := string(directed) == "Y", websocket.Heartbeat(head), session.Mover(head)
	progress := websocket.WantsProgress(head)
	if !greets && heartbeat == nil && mover == "" && !progress {
		return nil
	}
	return &Signals{Greets: greets, Heartbeat: heartbeat, Mover: mover, Progress: progress}
}

const extensionsHeader = "Sec-WebSocket-Extensions"

// allowsSignals reports whether a bridge may add messages to the connection that a 101 with these fields opens. A
// resumable session of a gateway behind this one counts its messages, and survives a close but not a move.
func allowsSignals(fields []http1.Field) bool {
	for _, f := range fields {
		switch {
		case http1.EqualFold(f.Name, "Upgrade") && !http1.EqualFold(f.Value, "websocket"),
			http1.EqualFold(f.Name, resume.Header),
			http1.EqualFold(f.Name, headers.Protocol) && string(f.Value) == wsx.Subprotocol,
			http1.EqualFold(f.Name, extensionsHeader) && len(f.Value) > 0 && !isOnlyDeflate(f.Value):
			return false
		}
	}
	return true
}

func isOnlyDeflate(extensions []byte) bool {
	name, _, _ := bytes.Cut(extensions, []byte{';'})
	return string(bytes.TrimSpace(name)) == "permessage-deflate" && bytes.IndexByte(extensions, ',') < 0
}

// negotiate returns the signals that remain after the server's 101, or nil, and may edit the fields of that. first are the
// bytes behind it. A server that is a gateway itself keeps the greeting, the heartbeat and progress reports.
func (s *Signals) negotiate(fields []http1.Field, first []byte, offersHeartbeat bool) *Signals {
	if s == nil || !allowsSignals(fields) {
		return nil
	}
	if headers.IsFromGateway(fields) || greetingLetter(first) != 0 {
		s.Greets, s.Heartbeat, s.Progress = false, nil, false
	}
	if !offersHeartbeat {
		s.Heartbeat = nil
	}
	for i, f := range fields {
		if s.Heartbeat != nil && len(f.Value) > 0 && http1.EqualFold(f.Name, extensionsHeader) {
			s.Deflate, fields[i].Value = true, withoutClientContext(f.Value)
		}
	}
	return s
}

// greetingLetter returns the letter of the gateway's greeting or redirect with which p begins, or 0.
func greetingLetter(p []byte) byte {
	if len(p) < 4 || p[0] != finalText && p[0] != finalBinary || p[1] > 126 {
		return 0
	}
	payload := p[2:]
	if p[1] == 126 {
		payload = p[4:]
	}
	rest, isMarked := bytes.CutPrefix(payload, []byte("\uf0ff"))
	if isMarked && len(rest) > 0 && (rest[0] == 'N' && p[1] == 4 || rest[0] == 'R' || rest[0] == 'H') {
		return rest[0]
	}
	return 0
}

// greet sends what the client expects behind the 101, and registers it for moves. c is the conversation of b.
func (b *bridge) greet(c session.Session) {
	s, w := b.frames.signals, b.entry.Worker()
	if s == nil {
		return
	}
	w.SetMover(c, s.Mover)
	if s.AwaitsFirst = s.Greets; s.Greets {
		w.Out = wsx.AppendContinue(w.Out[:0])
		b.conn.Write(w.Out)
	}
	if s.Heartbeat != nil {
		b.sendText(s.Heartbeat)
	}
}

// dropLateGreeting returns the server's first bytes without a second directive, which the client would give to its
// application. That comes from a gateway whose 101 has arrived by itself and has not named it.
func (b *bridge) dropLateGreeting(p []byte) []byte {
	b.frames.signals.AwaitsFirst = false
	switch greetingLetter(p) {
	case 'N':
		return p[2+p[1]:]
	case 'R':
		b.closeWebSocket(wsproto.CodeTryAgainLater, "redirected after the greeting")
	}
	return p
}

// SendSignal implements [session.Session], for the request to move.
func (b *bridge) SendSignal(text []byte) bool {
	if b.frames.signals == nil || !b.sendText(text) {
		return false
	}
	b.frames.signals.Mover = ""
	return true
}

// sendText sends the client a message, after the server's if one is under way. It reports false if the connection is ending.
func (b *bridge) sendText(text []byte) bool { return b.sendFrame(wsproto.OpText, text) }

func (b *bridge) sendFrame(op wsproto.Opcode, payload []byte) bool {
	f := &b.frames
	if f.state != passOpen || f.cursor.SawClose() || b.client.Conn == nil || b.server.Conn == nil || b.server.SawEOF {
		return false
	}
	f.signals.Owed = wsproto.AppendFrame(f.signals.Owed, op, payload)
	f.sendOwed(b.conn)
	return true
}

// sendOwed sends the frames of the bridge that may go at this point of the server's stream.
func (f *passthrough) sendOwed(t session.Transport) {
	if f.pingOwed {
		f.ping(t)
	}
	if s := f.signals; len(s.Owed) > 0 && f.cursor.AtBoundary() && !s.InMessage && !f.cursor.SawClose() {
		t.Write(s.Owed)
		s.Owed = s.Owed[:0]
	}
}

// forwardMessages is forward for an open connection with signals. It tracks where messages end, too.
func (f *passthrough) forwardMessages(t session.Transport, p []byte) {
	s := f.signals
	for n := 0; n < len(p); {
		if f.cursor.AtBoundary() && p[n]&controlBit == 0 {
			if s.Progress && s.Heartbeat != nil && !s.InMessage {
				if frame := s.announcement(p[n:]); frame != nil {
					t.Write(p[:n])
					t.Write(frame)
					p, n = p[n:], 0
				}
			}
			s.InMessage = p[n]&finBit == 0
		}
		if n += f.cursor.SkipFrame(p[n:]); len(s.Owed) > 0 || f.pingOwed {
			t.Write(p[:n])
			p, n = p[n:], 0
			f.sendOwed(t)
		}
	}
	if len(p) > 0 {
		t.Send(p)
	}
}

// The first two bytes of a frame (RFC 6455 §5.2).
const (
	finBit      = 0x80
	deflatedBit = 0x40
	controlBit  = 0x08
	finalText   = finBit | byte(wsproto.OpText)
	finalBinary = finBit | byte(wsproto.OpBinary)
	maskBit     = 0x80
)

// snapshot returns a copy that shares nothing that changes, or nil for nil.
func (s *Signals) snapshot() *Signals {
	if s == nil {
		return nil
	}
	k := *s
	k.Owed, k.Held = bytes.Clone(s.Owed), bytes.Clone(s.Held)
	return &k
}

// This file has the progress reports of a bridge; see [websocket.WantsProgress].

// reportUpload is called before n bytes of the client are forwarded.
func (b *bridge) reportUpload(n int) {
	s, now := b.frames.signals, b.entry.Worker().Ticks()
	isDue := websocket.IsUploadReportDue(s.lastRead, now, n, b.clientFrames != nil && !b.clientFrames.AtBoundary())
	switch s.lastRead = now; {
	case !isDue || len(s.Owed) > 0 || b.conn.Over():
	case s.Heartbeat != nil:
		b.sendText(s.Heartbeat)
	default:
		b.sendFrame(wsproto.OpPong, nil)
	}
}

// announcement returns the frame that goes ahead of the server's message with which p begins, or nil.
func (s *Signals) announcement(p []byte) []byte {
	length := int64(websocket.UnknownSize) // if the read ends inside the header
	switch {
	case len(p) >= 2 && p[1] < 126:
		length = int64(p[1])
	case len(p) >= 4 && p[1] == 126:
		length = int64(byteorder.BigEndian.Uint16(p[2:]))
	case len(p) >= 10:
		length = int64(byteorder.BigEndian.Uint64(p[2:]) & math.MaxInt64)
	}
	size := websocket.SizeToAnnounce(length, p[0]&finBit != 0)
	if size == 0 {
		return nil
	}
	return wsproto.AppendFrame(nil, wsproto.OpText, websocket.AppendAnnounced(slices.Clip(s.Heartbeat), size))
}
