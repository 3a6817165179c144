package front

import (
	"errors"
	"net/netip"
	"slices"
	"syscall"
	"time"

	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/session/websocket"
	"github.com/kzfast/kzfast/internal/transport"
	"github.com/kzfast/kzfast/internal/util/buffers"
	"github.com/kzfast/kzfast/wsproto"
)

// A relay proxies a client that cannot follow a redirect to the member that the balancer has chosen. Both connections
// are on one event loop, and messages are not decoded. If the member is unreachable or full, the balancer chooses
// another.
//
//	client ◀─── clientEnd ── relay ── serverEnd ───▶ member
type relay struct {
	session.Entry
	w         *Worker
	remote    netip.AddrPort // remote is the client's address.
	port      *Port          // port is the listener that accepted the client.
	member    string         // member names the cluster member to which the client is relayed.
	clientEnd relayEnd
	serverEnd relayEnd
	tried     []string // tried lists the members tried for this client, the current one last.
	// charged lists the services whose rate limit has counted the request, and must not count a retry.
	charged          []string
	requestID        string          // requestID is preserved for a retry.
	responseHead     *buffers.Buffer // responseHead buffers the member's response head until it is complete.
	cookie           []byte          // cookie holds the Set-Cookie lines to add to the member's response.
	refusalCookieLen int32           // The first refusalCookieLen bytes of cookie are added to an error response too.
	sent             []byte          // sent is the client's input so far: its request and any early data.
	headLen          int             // headLen is the length of the request head at the front of sent.
	// source holds the response settings for a client that has requested an HTTP stream. It is nil for a WebSocket, and
	// once the member has responded.
	source        *delivery
	isResume      bool // The client is resuming a session that only the chosen cluster member holds, so no other can be tried.
	isTimed       bool // The member has to respond within memberResponseTimeout.
	sawInterim    bool // The member has sent an interim response. If its backend then fails, another member is tried.
	open          bool // The member's response has been forwarded to the client.
	discardsInput bool // The client's input is dropped, because it was refused or only reads a stream.
	bridge             // The embedded bridge copies the bytes once the relay is open.
	// route supplies the settings for the 503 response if no member accepts the client. It is nil once a member has
	// responded.
	route *Route
	// expiry is when the login expires. It is set only for a backend connection restored from a snapshot.
	expiry accessDeadline

	// reading tracks how fast the client reads queued output. It is nil if there is no backlog.
	reading *session.ReadProgress
	pending *pendingHandshake // pending sends the client keepalives until the member responds.
}

// A relayEnd handles the events of one of the two connections of a relay.
type relayEnd struct {
	r                    *relay
	t                    session.Transport // t is nil once the connection has closed.
	*transport.SpliceEnd                   // The embedded end of the bridge has no connection until the relay is open.
}

func (w *Worker) newRelay() *relay {
	y := &relay{w: w}
	y.clientEnd, y.serverEnd = relayEnd{r: y, SpliceEnd: &y.client}, relayEnd{r: y, SpliceEnd: &y.server}
	transport.Splice(&y.client, &y.server)
	return y
}

// Data implements [session.Handler]. If the client sends data before the member has responded, the data is buffered
// and reading pauses.
func (e *relayEnd) Data(p []byte) {
	switch y := e.r; {
	case e == &y.serverEnd && y.open:
		y.fromServer(p)
		y.watchBacklog(len(p))
	case e == &y.serverEnd:
		y.readResponse(p)
	case y.discardsInput:
	case y.open:
		y.fromClient(p)
	default:
		y.sent = append(y.sent, p...)
		e.t.Pause()
	}
}

// EOF implements [session.Handler]. A half-close is forwarded only if the relay carries data in both directions.
// Otherwise the connection is closed.
func (e *relayEnd) EOF() {
	e.noteEnd(nil)
	if y := e.r; y.open && !y.discardsInput {
		y.Ends(e.cause())
		e.SpliceEnd.EOF()
		return
	}
	e.t.Close()
}

// noteEnd records that this side's connection has ended. It does nothing before the relay is open, because another
// member may still be tried.
func (e *relayEnd) noteEnd(err error) {
	switch y := e.r; {
	case !y.open:
	case e == &y.clientEnd:
		y.sideEnded(session.Client, err)
	default:
		y.sideEnded(session.Backend, err)
	}
}

// cause returns the reason to record for the session if this side closes first.
func (e *relayEnd) cause() session.End {
	if e == &e.r.clientEnd {
		return session.ByClient
	}
	return session.ByServer
}

// Timeout handles the connection's timer, which bounds the wait for the other member's response, for a closing
// handshake, or for data after a half-close.
func (e *relayEnd) Timeout() {
	switch y := e.r; {
	case !y.open: // The member did not respond in time.
		e.t.Abort()
	case e == &y.clientEnd:
		y.clientTimeout()
	default:
		e.SpliceEnd.Timeout()
	}
}

// Close ends the relayed connection. A WebSocket gets a Close frame with code and reason, and a client that still waits
// for its response gets 503. A protocol that cannot detect truncation is reset, and any other is closed normally.
func (y *relay) Close(code wsproto.Code, reason string) {
	y.Ends(session.ByServer)
	if y.awaitsMember() {
		y.giveUp()
	}
	if y.closeWebSocket(code, reason) {
		return
	}
	y.State = session.StateEnded
	for _, e := range []*relayEnd{&y.clientEnd, &y.serverEnd} {
		switch {
		case e.t == nil:
		case y.open && !y.client.Framed:
			e.t.Abort()
		default:
			e.t.Close()
		}
	}
}

// RemoteAddr returns the client's address.
func (y *relay) RemoteAddr() netip.AddrPort { return y.remote }

// Kind returns [session.KindBridge], the kind of session whose bytes are proxied without decoding.
func (y *relay) Kind() session.Kind { return session.KindBridge }

// Connection returns the client's connection, or nil once it has closed.
func (y *relay) Connection() session.Transport { return y.clientEnd.t }

// Served returns nil, because no local service has state for a client that is proxied to another member.
func (y *relay) Served() any { return nil }

// Describe does nothing, because a relay adds no details to the list of sessions.
func (y *relay) Describe(*session.About) {}

// HasBacklog reports whether output is queued because the client reads too slowly.
func (y *relay) HasBacklog() bool { return session.IsBehind(y.clientEnd.t) }

// IsWaiting reports whether the other cluster member has yet to respond to the client's request.
func (y *relay) IsWaiting() bool { return y.awaitsMember() }

// Drain closes the connection with code during a graceful shutdown, and always reports true.
func (y *relay) Drain(code wsproto.Code) bool {
	y.Close(code, "")
	return true
}

// VerifyRelays checks that the connections relayed to a member that seems to be dead are still alive. Their clients
// are connected to this member, and would not notice a silent failure otherwise. Live connections are not harmed, and
// unanswered handshakes are retried.
func (w *Worker) VerifyRelays(member string) {
	w.Walk(func(c session.Session) bool {
		y, ok := c.(*relay)
		if !ok || y.member != member || y.serverEnd.t == nil {
			return true
		}
		if y.open {
			y.serverEnd.t.Verify()
		} else {
			// Allow a retry at the same member, which may only be slow. The balancer picks it only if there is no
			// other.
			y.tried = slices.DeleteFunc(y.tried, func(m string) bool { return m == member })
			y.serverEnd.t.Abort()
		}
		return true
	}, nil)
}

// remove takes the relay off the worker's list once both connections have closed.
func (y *relay) remove() {
	if y.clientEnd.t == nil && y.serverEnd.t == nil {
		y.expiry.disarm()
		y.stopWatching()
		y.recordCloseStatus()
		y.w.Over(y, wsproto.CodeNormal)
		y.w.Remove(y)
	}
}

// Closed handles the end of one of the relay's two connections. If the other member has failed before responding, the
// request is retried or gets 503. Otherwise the opposite connection is ended too.
func (e *relayEnd) Closed(err error) {
	y := e.r
	e.t = nil
	e.noteEnd(err)
	if e == &y.clientEnd {
		y.Ends(session.ByClient)
	}
	defer y.remove()
	mayTryAnother := e == &y.serverEnd && y.mayRetry()
	isOwnerGone := e == &y.serverEnd && y.isResume && y.awaitsMember() && errors.Is(err, syscall.ECONNREFUSED)
	if mayTryAnother || isOwnerGone {
		y.retry()
		return
	}
	if e == &y.serverEnd && y.clientEnd.t != nil && !y.open {
		y.giveUp()
	}
	y.releaseHandshake()
	y.Ends(session.ByServer)
	switch {
	case y.open:
		e.SpliceEnd.Closed(err)
	case y.serverEnd.t != nil:
		y.serverEnd.t.Close()
	}
}

// While a slow client reads the data buffered here, the cluster member that serves it sees no activity, and its Pings
// are stuck behind that data. So we send the member Pongs on the client's behalf, to prevent a timeout.

const (
	// backlogStep is how many bytes a relay forwards between checks for unread output. Less than this fits into any
	// client's socket buffer.
	backlogStep     = 32 << 10
	backlogInterval = 500 * time.Millisecond
)

// watchBacklog starts tracking the client's reading whenever another backlogStep bytes have been forwarded. n is the
// size of the latest write.
func (y *relay) watchBacklog(n int) {
	if y.reading != nil || y.Out.Volume().Bytes%backlogStep >= uint64(n) || y.frames.state != passOpen || y.clientEnd.t == nil {
		return
	}
	y.reading = new(session.ReadProgress)
	y.reading.Check(y.w.Worker, y.clientEnd.t)
	y.w.Loop.After(backlogInterval, y.reportReading)
}

func (y *relay) reportReading() {
	if y.clientEnd.t == nil || y.serverEnd.t == nil {
		return
	}
	isReading := y.reading.Check(y.w.Worker, y.clientEnd.t)
	if at := y.clientFrames; isReading && at != nil && at.AtBoundary() && !at.SawClose() && !y.frames.isCutOff && !y.serverEnd.t.Congested() {
		y.serverEnd.t.Write(websocket.AppendSignOfLife(y.w.Worker, nil, session.BackendSide))
	}
	if isReading || y.reading.IsBehind() {
		y.w.Loop.After(backlogInterval, y.reportReading)
	} else {
		y.reading = nil
	}
}
