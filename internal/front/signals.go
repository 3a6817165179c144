package front

import (
	"bytes"
	byteorder "encoding/binary"
	"math"
	"slices"

	"github.com/kzfast/kzfast/internal/httpproto/headers"
	"github.com/kzfast/kzfast/internal/httpproto/http1"
	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/session/resume"
	"github.com/kzfast/kzfast/internal/session/websocket"
	"github.com/kzfast/kzfast/wsproto"
)

// Signals is the state of the control messages that the gateway inserts into a proxied WebSocket for kzfast's client
// libraries: the greeting (which says that no redirect follows), heartbeats, and the request to reconnect to another
// cluster member. Snapshots store this type, so its field names must not change.
type Signals struct {
	Greets    bool   // Greets is set if the client waits for a message that says it is not being redirected.
	Heartbeat []byte // Heartbeat is the client's heartbeat message, which the bridge echoes, or nil.
	// Mover is the token with which the client can be asked to move to another member. It is cleared once it has been
	// used.
	Mover    string
	Deflate  bool // Deflate is set if the client may compress its heartbeats.
	Progress bool // Progress is set if the client wants progress reports for large messages.

	AwaitsFirst bool   // AwaitsFirst is set from our "no redirect" message until the server's first bytes, which may repeat it.
	InMessage   bool   // InMessage is set while the server is in the middle of a fragmented message.
	Owed        []byte // Owed holds frames for the client that wait for the end of the server's current message.
	Held        []byte // Held is the start of an incomplete client frame that may be a heartbeat.

	lastRead uint32 // lastRead is the event loop's tick count when the client last sent data.
}

// signalsOf returns the control messages that a handshake asks for, or nil if it asks for none.
func signalsOf(head *http1.Request) *Signals {
	directed, _ := head.QueryParam(".kl")
	greets, heartbeat, mover := string(directed) == "Y", websocket.Heartbeat(head), session.MoveToken(head)
	progress := websocket.WantsProgress(head)
	if !greets && heartbeat == nil && mover == "" && !progress {
		return nil
	}
	return &Signals{Greets: greets, Heartbeat: heartbeat, Mover: mover, Progress: progress}
}

const extensionsHeader = "Sec-WebSocket-Extensions"

// allowsSignals reports whether the gateway may insert control messages into a proxied connection, given the headers of
// its 101. It may not with other protocols or unknown extensions, nor if the backend holds a resumable session, which
// counts messages and would not survive a move to another member.
func allowsSignals(fields []http1.Field) bool {
	for _, f := range fields {
		switch {
		case http1.EqualFold(f.Name, "Upgrade") && !http1.EqualFold(f.Value, "websocket"),
			http1.EqualFold(f.Name, resume.Header),
			http1.EqualFold(f.Name, headers.Protocol) && string(f.Value) == websocket.NestedProtocol,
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

// negotiate returns the control messages that this gateway handles on a proxied WebSocket, or nil for none. fields are
// the headers of the server's 101, which it may edit, and first is the data that followed. A server that is itself a
// gateway handles the greeting, heartbeats and progress reports.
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

// greetingLetter returns the type of the gateway control message at the start of p: 'N' for no redirect, 'R' for a
// redirect or 'H' for a heartbeat. It returns 0 for other data.
func greetingLetter(p []byte) byte {
	if len(p) < 4 || p[1] > length16 {
		return 0
	}
	if p[0] != finalText && p[0] != finalBinary {
		return 0
	}
	payload := p[2:]
	if p[1] == length16 {
		payload = p[4:]
	}
	rest, isMarked := bytes.CutPrefix(payload, []byte("\uf0ff"))
	if !isMarked || len(rest) == 0 {
		return 0
	}
	isGreeting := rest[0] == 'N' && p[1] == 4
	if isGreeting || rest[0] == 'R' || rest[0] == 'H' {
		return rest[0]
	}
	return 0
}

// greet sends the control messages that the client expects after the 101, and registers the client as one that can be
// asked to move. c is the session that embeds b.
func (b *bridge) greet(c session.Session) {
	s, w := b.frames.signals, b.entry.Worker()
	if s == nil {
		return
	}
	w.SetMoveToken(c, s.Mover)
	s.AwaitsFirst = s.Greets
	if s.Greets {
		w.Out = websocket.AppendGreeting(w.Out[:0])
		b.conn.Write(w.Out)
	}
	if s.Heartbeat != nil {
		b.sendText(s.Heartbeat)
	}
}

// dropLateGreeting removes a duplicate "no redirect" control message from p, the server's first bytes, because the
// client would pass it to its application. The duplicate comes from a server whose 101 did not reveal that it is a
// gateway too.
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

// SendSignal sends text, the control message that asks the client to reconnect to another cluster member. It reports
// false if the client does not support that or the connection is closing.
func (b *bridge) SendSignal(text []byte) bool {
	if b.frames.signals == nil || !b.sendText(text) {
		return false
	}
	b.frames.signals.Mover = ""
	return true
}

// sendText inserts a text message for the client into the proxied WebSocket, after any server message that is partly
// forwarded. It reports false if the connection is closing.
func (b *bridge) sendText(text []byte) bool { return b.sendFrame(wsproto.OpText, text) }

func (b *bridge) sendFrame(op wsproto.Opcode, payload []byte) bool {
	f := &b.frames
	if f.state != passOpen || f.cursor.SawClose() || b.client.Conn == nil || b.server.Conn == nil || b.server.SawEOF {
		return false
	}
	f.signals.Owed = wsproto.AppendFrame(f.signals.Owed, op, payload)
	f.sendPending(b.conn)
	return true
}

// sendPending sends the gateway's own queued frames to the client, if the server's stream is at a point where they can
// be inserted.
func (f *passthrough) sendPending(t session.Transport) {
	if f.pingPending {
		f.ping(t)
	}
	if s := f.signals; len(s.Owed) > 0 && f.cursor.AtBoundary() && !s.InMessage && !f.cursor.SawClose() {
		t.Write(s.Owed)
		s.Owed = s.Owed[:0]
	}
}

// forwardMessages forwards the server's bytes to a client that uses [Signals]. It tracks message boundaries, and
// inserts pending control messages at them.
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
		n += f.cursor.SkipFrame(p[n:])
		if len(s.Owed) > 0 || f.pingPending {
			t.Write(p[:n])
			p, n = p[n:], 0
			f.sendPending(t)
		}
	}
	if len(p) > 0 {
		t.Send(p)
	}
}

// These are the bits and values of the first two bytes of a frame (RFC 6455 §5.2).
const (
	finBit      = 0x80
	deflatedBit = 0x40
	controlBit  = 0x08
	finalText   = finBit | byte(wsproto.OpText)
	finalBinary = finBit | byte(wsproto.OpBinary)
	maskBit     = 0x80

	maxShortPayload = 125 // The longest payload whose length fits into the second byte.
	length16        = 126 // The value of the second byte that announces a 16-bit length.
)

// snapshot returns a copy of s that shares no mutable memory with it, or nil if s is nil.
func (s *Signals) snapshot() *Signals {
	if s == nil {
		return nil
	}
	k := *s
	k.Owed, k.Held = bytes.Clone(s.Owed), bytes.Clone(s.Held)
	return &k
}

// The following functions tell a client that a large message is making progress, so that it does not take a slow
// connection for a dead one. See [websocket.WantsProgress].

// reportUpload sends the client a progress report if one is due. It is called before n bytes from the client are
// forwarded.
func (b *bridge) reportUpload(n int) {
	s, now := b.frames.signals, b.entry.Worker().Ticks()
	isDue := websocket.IsUploadReportDue(s.lastRead, now, n, b.clientFrames != nil && !b.clientFrames.AtBoundary())
	s.lastRead = now
	switch {
	case !isDue || len(s.Owed) > 0 || b.conn.Congested():
	case s.Heartbeat != nil:
		b.sendText(s.Heartbeat)
	default:
		b.sendFrame(wsproto.OpPong, nil)
	}
}

// announcement returns a frame that tells the client the size of the server's message at the start of p, or nil if the
// message needs no announcement.
func (s *Signals) announcement(p []byte) []byte {
	length := int64(websocket.UnknownSize) // The size stays unknown if p ends inside the frame header.
	switch {
	case len(p) >= 2 && p[1] <= maxShortPayload:
		length = int64(p[1])
	case len(p) >= 4 && p[1] == length16:
		length = int64(byteorder.BigEndian.Uint16(p[2:]))
	case len(p) >= 10:
		length = int64(byteorder.BigEndian.Uint64(p[2:]) & math.MaxInt64)
	}
	size := websocket.SizeToAnnounce(length, p[0]&finBit != 0)
	if size == 0 {
		return nil
	}
	return wsproto.AppendFrame(nil, wsproto.OpText, websocket.AppendNextMessageSize(slices.Clip(s.Heartbeat), size))
}
