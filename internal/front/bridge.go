package front

import (
	"io"
	"time"

	"github.com/kzfast/kzfast/balance/outcomes"
	"github.com/kzfast/kzfast/internal/front/firstclose"
	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/session/loophttp"
	"github.com/kzfast/kzfast/internal/transport"
	"github.com/kzfast/kzfast/wsproto"
)

// A bridge copies bytes between a client and a server without decoding messages. The server is a backend after a
// proxied upgrade, or another member. On top of [transport.Splice], a bridge counts traffic, can close a WebSocket with
// a close code, and exchanges [Signals] with the client.
type bridge struct {
	client, server transport.SpliceEnd
	frames         passthrough // frames tracks the WebSocket frames that go from the server to the client.
	conn           session.Transport
	entry          *session.Entry

	clientFrames *wsproto.Cursor   // clientFrames tracks the client's frames. It is nil if their boundaries are unknown.
	liveness     *liveness         // liveness is nil unless ws.inactivity.timeout is set.
	firstClose   firstclose.Reader // firstClose has the Close frame that says why a WebSocket ends.
	// inner tracks whether the backend is another gateway that holds a resumable session for this client. It is also
	// used for plain HTTP responses.
	inner innerSession

	sentToClient, sentToServer session.Output // The counters of WebSocket traffic in each direction.
}

// halfCloseLinger is how long a bridge or a response may be silent after one side has half-closed.
const halfCloseLinger = 5 * time.Second

// join starts copying bytes between client and server, either of which is nil if it has already closed. e is the
// session's record, and framed says that the protocol lets a peer detect truncated data.
func (b *bridge) join(e *session.Entry, client, server session.Transport, framed bool) {
	b.conn, b.entry = client, e
	b.client = transport.SpliceEnd{Framed: framed, Linger: halfCloseLinger}
	b.server = transport.SpliceEnd{Framed: framed, Linger: halfCloseLinger}
	if client != nil {
		b.client.Conn = bridgedClient{transport.Filter{Transport: client}, &b.frames}
	}
	if server != nil {
		b.server.Conn = server
	}
	transport.Splice(&b.client, &b.server)
}

func (b *bridge) fromClient(p []byte) {
	b.entry.Tunnelled(len(p), 0)
	if b.liveness != nil {
		b.liveness.sawInput = true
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
		before := *b.clientFrames
		b.clientFrames.Skip(p)
		b.sentToServer.Add(b.entry.Worker(), session.BackendSide, volumeOf(p, b.clientFrames.Messages()-before.Messages()))
		if b.clientFrames.SawClose() && b.firstClose.Read(session.Client, before, p) {
			b.entry.EndedBy(session.Client, nil)
		}
	}
	b.client.Data(p)
}

func (b *bridge) fromServer(p []byte) {
	b.entry.Tunnelled(0, len(p))
	if s := b.frames.signals; s != nil && s.AwaitsFirst {
		p = b.dropLateGreeting(p)
	}
	before, state := b.frames.cursor, b.frames.state
	b.server.Data(p)
	if b.frames.cursor.SawClose() && b.firstClose.Read(session.Backend, before, p) {
		b.entry.EndedBy(session.Backend, nil)
	}
	if state == passOpen || state == passClosing {
		b.sentToClient.Add(b.entry.Worker(), session.ClientSide, volumeOf(p, b.frames.cursor.Messages()-before.Messages()))
	}
	if state == passClosing && b.frames.state == passCloseSent {
		b.startCloseClock()
	}
}

func volumeOf(p []byte, messages uint32) session.Volume {
	return session.Volume{Bytes: uint64(len(p)), Messages: uint64(messages)}
}

// sideEnded records that one side's connection has ended; err is nil for an orderly close. For a WebSocket, the side
// that sent the first Close frame is recorded as the cause, and a FIN without a Close frame is an error.
func (b *bridge) sideEnded(side session.Party, err error) {
	b.forwardEnd(side, err)
	b.firstClose.Disconnected()
	switch {
	case b.frames.state == passOpaque:
	case b.frames.cursor.SawClose(): // The sender of the first Close frame is on record, if it is known.
		side, err = session.Unknown, nil
	case err == nil:
		err = io.ErrUnexpectedEOF
	}
	b.entry.EndedBy(side, err)
}

// recordCloseStatus adds the close code and reason of a WebSocket to the record of its end.
func (b *bridge) recordCloseStatus() {
	if b.frames.state != passOpaque {
		b.entry.NoteForwardedClose(b.firstClose.Status())
	}
}

// closeWebSocket starts the closing handshake. It reports false if the bridge carries no WebSocket.
func (b *bridge) closeWebSocket(code wsproto.Code, reason string) bool {
	wasClosing := b.frames.closing()
	if b.client.Conn == nil || b.server.Conn == nil || !b.frames.close(b.conn, code, reason) {
		return false
	}
	if !wasClosing {
		b.firstClose.Sent(code, reason)
		b.startCloseClock()
	}
	b.entry.Ends(session.ByServer)
	b.entry.State = session.StateClosing
	return true
}

func (b *bridge) startCloseClock() {
	b.frames.clock.Start(b.entry.Worker(), b.closingPeer())
	b.conn.SetTimeout(b.frames.clock.Interval())
}

// cutOffClient discards everything that a WebSocket client sends from now on, and sends the server a Close frame in
// the client's name, or a FIN if a frame is half forwarded. It returns the code for the client. One of the two peers
// always gets a [session.RemovalCode]: the server, unless it has been sent the client's own Close frame.
func (b *bridge) cutOffClient(code wsproto.Code, reason string) wsproto.Code {
	server, open := b.server.Conn.(session.Transport)
	if b.frames.state == passOpaque || b.frames.isCutOff || !open {
		return code
	}
	b.frames.isCutOff = true
	b.conn.Resume() // Keep reading, because the client's Close frame follows the discarded data.
	switch at := b.clientFrames; {
	case at == nil || !at.AtBoundary():
		server.CloseWrite()
	case at.SawClose():
		return session.RemovalCode(code)
	default:
		server.Send(wsproto.AppendMaskedClose(nil, session.RemovalCode(code), []byte(reason), b.entry.Worker().Mask()))
	}
	return code
}

// clientTimeout handles the timer of the client's connection. A closing WebSocket waits for the client's Close frame,
// and then for the server's.
func (b *bridge) clientTimeout() {
	if !b.frames.closing() {
		b.client.Timeout()
		return
	}
	if !b.frames.clock.Check(b.entry.Worker(), b.closingPeer()) {
		b.conn.SetTimeout(b.frames.clock.Interval())
		return
	}
	b.entry.MarkIncomplete()
	b.cutBoth()
}

// closingPeer describes the side whose Close frame is awaited, so that the close timeout can tell a slow peer from a
// dead one.
func (b *bridge) closingPeer() *session.ClosingPeer {
	server, isOpen := b.server.Conn.(session.Transport)
	if b.hasClientClosed() && b.frames.state == passCloseSent {
		received := session.Volume{Bytes: b.entry.Out.Volume().Bytes, Messages: uint64(b.frames.cursor.Messages())}
		return &session.ClosingPeer{
			Side: session.BackendSide, Transport: server, Sent: &b.sentToServer, Received: received,
			IsPaused: b.conn.Sending(), IsIgnored: true, IsInMessage: !b.frames.cursor.AtBoundary(),
		}
	}
	received := session.Volume{Bytes: b.entry.In.Bytes, Messages: b.sentToServer.Volume().Messages}
	return &session.ClosingPeer{
		Side: session.ClientSide, Transport: b.conn, Sent: &b.sentToClient, Received: received,
		IsPaused: isOpen && server.Congested(), IsIgnored: b.frames.isCutOff, IsInMessage: b.clientFrames != nil && !b.clientFrames.AtBoundary(),
	}
}

func (b *bridge) hasClientClosed() bool { return b.clientFrames != nil && b.clientFrames.SawClose() }

// A bridgedClient wraps the client's side of a proxied connection. It tracks the frames written to it, so that the
// gateway can insert its own between them.
type bridgedClient struct {
	transport.Filter
	frames *passthrough
}

// Send forwards the server's bytes p to the client, and inserts pending frames of the gateway at frame boundaries.
func (c bridgedClient) Send(p []byte) { c.frames.forward(c.Transport, p) }

// Close closes the connection without waiting for the client's FIN. If we kept reading, a client that only writes would
// never notice the close.
func (c bridgedClient) Close() { c.CloseFast() }

// CloseWrite half-closes the client's connection, and reports whether the transport supports that.
func (c bridgedClient) CloseWrite() bool { return c.Transport.CloseWrite() }

// A bridgedServer handles the events of a backend connection after an upgrade. It also records how the backend ends
// its WebSockets, which balancers use as a health signal; see package outcomes.
type bridgedServer struct {
	*transport.SpliceEnd
	v *requestContext
}

// Data forwards the backend's bytes to the client, and records the close code if they contain a Close frame.
func (s bridgedServer) Data(p []byte) {
	s.v.fromServer(p)
	if s.v.frames.cursor.SawClose() {
		s.recordEnd(s.v.frames.cursor.CloseCode())
	}
}

// EOF records that the backend has sent a FIN, and forwards the half-close to the client.
func (s bridgedServer) EOF() {
	s.noteEnd(nil)
	s.SpliceEnd.EOF()
}

// Closed records that the backend's connection has ended with err, and ends the client's too.
func (s bridgedServer) Closed(err error) {
	s.noteEnd(err)
	s.SpliceEnd.Closed(err)
}

func (s bridgedServer) noteEnd(err error) {
	s.recordEnd(wsproto.CodeAbnormal)
	s.v.sideEnded(session.Backend, err)
	s.v.Ends(session.ByServer)
}

// recordStart records that the backend has accepted an upgrade. The end is tracked only for a WebSocket, because other
// protocols have no close code that shows a failure.
func (s bridgedServer) recordStart() {
	rc := s.v
	if rc.handler == nil {
		return
	}
	if ticket := rc.handler.Outcomes().Start(loophttp.OriginOf(rc)); rc.frames.state == passOpen {
		rc.frames.ticket, rc.frames.reportsEnd = ticket, true
	}
}

// recordEnd records the code with which the backend has ended a WebSocket. The end is not held against the backend if
// the client or the gateway began to close first.
func (s bridgedServer) recordEnd(code wsproto.Code) {
	rc := s.v
	if !rc.frames.reportsEnd || code == 0 {
		return
	}
	rc.frames.reportsEnd = false
	if rc.handler == nil || rc.hasClientClosed() || rc.client.SawEOF || rc.frames.closing() {
		return
	}
	if rc.frames.ticket != 0 {
		rc.handler.Outcomes().End(rc.frames.ticket, loophttp.OriginOf(rc), uint16(code), rc.Age())
	}
	if claim := rc.claim(); claim != nil && outcomes.IsFailedStart(uint16(code), rc.Age()) {
		claim.ClosedEarly()
	}
}

// A liveness enforces ws.inactivity.timeout on a proxied WebSocket. A client that is silent for half of the timeout is
// pinged, and one that stays silent for the other half is disconnected. Its Pong reaches the backend, which has to
// ignore it (RFC 6455 §5.5.3).
type liveness struct {
	sawInput bool // The client has sent data since the last check.
	silent   int  // silent counts the consecutive checks at which the client was silent.
	stop     func()

	reading session.ReadProgress
}

// checksPerTimeout is how often a client is checked within the inactivity timeout. More checks would be more exact, but
// cost more timers.
const checksPerTimeout = 4

// watchSilence starts the inactivity timer, or restarts it after a reload, which may have changed the timeout.
func (b *bridge) watchSilence() {
	b.stopWatching()
	if b.frames.state == passOpen && b.entry.Tally.Carrier != session.Relays && b.entry.Route().Options.Inactivity > 0 {
		b.liveness = new(liveness)
		b.scheduleLivenessCheck()
	}
}

func (b *bridge) stopWatching() {
	if b.liveness != nil {
		b.liveness.stop()
		b.liveness = nil
	}
}

func (b *bridge) scheduleLivenessCheck() {
	b.liveness.stop = b.entry.Worker().Loop.After(b.entry.Route().Options.Inactivity/checksPerTimeout, b.checkLiveness)
}

func (b *bridge) checkLiveness() {
	l := b.liveness
	if b.frames.state != passOpen || b.client.Conn == nil || b.server.Conn == nil {
		return
	}
	// Count the client as silent only while we are reading from it and a Ping can reach it. If its output is backed up,
	// the send timeout applies instead.
	l.silent++
	if l.sawInput || l.reading.Check(b.entry.Worker(), b.conn) || b.server.Conn.Congested() || b.conn.Congested() || b.frames.pingPending {
		l.sawInput, l.silent = false, 0
	}
	switch l.silent {
	case checksPerTimeout / 2:
		b.frames.ping(b.conn)
	case checksPerTimeout:
		b.entry.Ends(session.ByIdling)
		b.cutBoth()
		return
	}
	b.scheduleLivenessCheck()
}

// throttle applies the route's traffic limits to a proxied upgrade, and returns the handler to use instead of h for
// the client's connection. Relays are not limited here, because the serving member does that. k is the throttle's
// snapshot after a binary upgrade, or nil.
func (b *bridge) throttle(h session.Handler, f session.Framing, k *session.ThrottleSnapshot) session.Handler {
	if b.client.Conn == nil || b.entry.Tally.Carrier == session.Relays {
		return h
	}
	t, ok := k.Restore(b.entry, b.conn, h, f).(*session.Throttle) // Use a type assertion, because == on transports can panic.
	if ok {
		b.conn, b.client.Conn = t, bridgedClient{transport.Filter{Transport: t}, &b.frames}
	}
	return session.HandlerOf(b.conn, h)
}

func (b *bridge) asBridge() *bridge { return b }

// bridgeOf returns the byte-copying proxy state of session c, or nil if c is a type of session that has none.
func bridgeOf(c session.Session) *bridge {
	if c, ok := c.(interface{ asBridge() *bridge }); ok {
		return c.asBridge()
	}
	return nil
}

// IsServedWebSocket reports whether c is a WebSocket of one of this gateway's own services, as opposed to one that it
// only proxies to another cluster member.
func IsServedWebSocket(c session.Session) bool {
	if b := bridgeOf(c); b != nil {
		return b.entry != nil && b.frames.state != passOpaque && b.entry.Tally.Carrier != session.Relays
	}
	return c.Kind().HasControlFrames()
}

// CanRebalance reports whether this gateway may close c to shift load to other cluster members. That requires a
// WebSocket of a local service, with no queued output, whose backend is not a gateway that holds a resumable session
// for it.
func CanRebalance(c session.Session) bool {
	b := bridgeOf(c)
	hasInnerSession := b != nil && b.inner.canResume()
	return IsServedWebSocket(c) && !c.HasBacklog() && !hasInnerSession
}
