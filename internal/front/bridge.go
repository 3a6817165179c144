package front

import (
	"io"
	"time"

	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/transport"
	"github.com/kzfast/kzfast/internal/util/splice"
	"github.com/kzfast/kzfast/wsproto"
)

// A bridge splices a client to a server whose bytes are not decoded: a back end behind an upgrade, or another member.
// To the splice it adds the byte counts of the conversation, closing a WebSocket with a code, and [Signals].
type bridge struct {
	client, server splice.End
	frames         passthrough // to the client
	conn           session.Transport
	entry          *session.Entry

	clientFrames *wsproto.Cursor // tracks the frames of the client; nil if their boundaries are unknown
	liveness     *liveness       // nil without ws.inactivity.timeout
	inner        innerSession    // also of a visit that is not upgraded
}

// halfCloseLinger is how long a bridge or a response may be silent after one side has half-closed.
const halfCloseLinger = 5 * time.Second

// join starts the splice; either transport may be nil if it has ended. framed says that the protocol shows truncation.
func (b *bridge) join(e *session.Entry, client, server session.Transport, framed bool) {
	b.conn, b.entry = client, e
	b.client = splice.End{Framed: framed, Linger: halfCloseLinger}
	b.server = splice.End{Framed: framed, Linger: halfCloseLinger}
	if client != nil {
		b.client.Conn = bridgedClient{transport.Filter{Transport: client}, &b.frames}
	}
	if server != nil {
		b.server.Conn = server
	}
	splice.Join(&b.client, &b.server)
}

func (b *bridge) fromClient(p []byte) {
	b.entry.Tunnelled(len(p), 0)
	if b.liveness != nil {
		b.liveness.heard = true
	}
	if b.frames.closing() {
		b.frames.clock.Heard(b.entry.Worker())
	}
	if s := b.frames.signals; s != nil && s.Progress {
		b.reportUpload(len(p))
	}
	switch {
	case b.frames.isCutOff:
	case b.hasHeartbeat():
		b.filterHeartbeats(p)
	default:
		b.toServer(p)
	}
}

func (b *bridge) toServer(p []byte) {
	if len(p) == 0 {
		return
	}
	if b.clientFrames != nil {
		if b.clientFrames.Skip(p); b.clientFrames.SawClose() && !b.frames.cursor.SawClose() {
			b.entry.EndedBy(session.Client, nil)
		}
	}
	b.client.Data(p)
}

func (b *bridge) fromServer(p []byte) {
	b.entry.Tunnelled(0, len(p))
	if b.frames.closing() && b.hasClientClosed() {
		b.frames.clock.Heard(b.entry.Worker())
	}
	if s := b.frames.signals; s != nil && s.AwaitsFirst {
		p = b.dropLateGreeting(p)
	}
	b.server.Data(p)
}

// sideEnded notes that the connection of one side has ended, with err or in order. Of a WebSocket, the Close frames
// tell more: fromClient has noted the client's if that came first.
func (b *bridge) sideEnded(side session.Party, err error) {
	switch {
	case b.frames.state == passOpaque:
	case b.frames.cursor.SawClose():
		side, err = session.Backend, nil
	case err == nil:
		err = io.ErrUnexpectedEOF
	}
	b.entry.EndedBy(side, err)
}

// closeWebSocket starts the closing handshake. It reports false if the bridge carries no WebSocket.
func (b *bridge) closeWebSocket(code wsproto.Code, reason string) bool {
	if b.client.Conn == nil || b.server.Conn == nil || !b.frames.close(b.entry.Worker(), b.conn, code, reason) {
		return false
	}
	b.entry.Ends(session.ByServer)
	b.entry.State = session.StateClosing
	return true
}

// cutOffClient drops all that the client of a WebSocket sends from now on. The server gets our Close frame in place of
// the client's, or in the middle of a frame the end of the stream.
func (b *bridge) cutOffClient(code wsproto.Code, reason string) {
	server, open := b.server.Conn.(session.Transport)
	if b.frames.state == passOpaque || b.frames.isCutOff || !open {
		return
	}
	b.frames.isCutOff = true
	b.conn.Resume() // its Close frame comes behind what is dropped
	switch at := b.clientFrames; {
	case at == nil || !at.AtBoundary():
		server.CloseWrite()
	case !at.SawClose():
		server.Send(wsproto.AppendMaskedClose(nil, code, []byte(reason), b.entry.Worker().Mask()))
	}
}

// clientTimeout handles the timer of the client's connection. A closing WebSocket waits for the client's Close frame, and
// then for the server's.
func (b *bridge) clientTimeout() {
	if !b.frames.closing() {
		b.client.Timeout()
		return
	}
	server, isOpen := b.server.Conn.(session.Transport)
	unread, isPaused := b.entry.Out, isOpen && server.Over()
	if b.hasClientClosed() && b.frames.state == passCloseSent {
		unread, isPaused = b.entry.In, isOpen && server.Sending()
	}
	if b.frames.clock.HasExpired(b.entry.Worker(), b.conn, session.ReadTime(unread), isPaused) {
		b.entry.Loses()
		b.client.Close()
	}
}

func (b *bridge) hasClientClosed() bool { return b.clientFrames != nil && b.clientFrames.SawClose() }

// A bridgedClient is the client's connection as the splice writes to it.
type bridgedClient struct {
	transport.Filter
	frames *passthrough
}

func (c bridgedClient) Send(p []byte) { c.frames.forward(c.Transport, p) }

// Close does not wait for the client's FIN: a client that notices only failed writes must not be read from any more.
func (c bridgedClient) Close() { c.CloseFast() }

func (c bridgedClient) CloseWrite() bool { return c.Transport.CloseWrite() }

// A bridgedServer is the handler of a back end's connection behind an upgrade.
type bridgedServer struct {
	*splice.End
	b *bridge
}

func (s bridgedServer) Data(p []byte) { s.b.fromServer(p) }

func (s bridgedServer) EOF() {
	s.b.sideEnded(session.Backend, nil)
	s.b.entry.Ends(session.ByServer)
	s.End.EOF()
}

func (s bridgedServer) Closed(err error) {
	s.b.sideEnded(session.Backend, err)
	s.b.entry.Ends(session.ByServer)
	s.End.Closed(err)
}
