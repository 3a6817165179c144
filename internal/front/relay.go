package front

import (
	"errors"
	"net/netip"
	"slices"
	"syscall"
	"time"

	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/session/websocket"
	"github.com/kzfast/kzfast/internal/util/buffers"
	"github.com/kzfast/kzfast/internal/util/splice"
	"github.com/kzfast/kzfast/wsproto"
)

// A relay tunnels a client that cannot follow a redirect to the member that
// the balancer chose. Both ends live on one loop; the WebSocket or event stream inside is not
// looked at once the member has agreed to it. A member that cannot be reached or
// has no room is not the end: the balancer chooses another.
//
//	client ◀─── near ── relay ── far ───▶ member
type relay struct {
	session.Entry
	w         *Worker
	remote    netip.AddrPort // the client's address
	port      *Port          // where the client came
	member    string         // that is asked or has agreed
	near      relayEnd
	far       relayEnd
	tried     []string        // members asked for this client, the present one last
	charged   []string        // for the admission of the next try
	requestID string          // for the next try as well
	answer    *buffers.Buffer // the member's response head until it is whole
	cookie    []byte          // Set-Cookie lines for the response
	renewed   int32           // is the length of the first of them, which a refusal gets too, such as those of an authentication server
	sent      []byte          // by the client so far: its request and what came early
	early     int             // where in sent the request ends
	source    *delivery       // of a request for an event stream; nil for a WebSocket, and once open
	isReturn  bool            // member is the owner of a resumable session, and no other can be asked
	isTimed   bool            // memberSilence applies
	wasHeld   bool            // the member has extended it, so another gets a chance if its backend fails
	open      bool            // the member's answer is on its way to the client
	deaf      bool            // the client has nothing to say: it was refused, or reads events
	bridge                    // once open
	route     *Route          // of the request, in case no member takes the client; nil once one has responded
	expiry    accessDeadline  // of an upgrade through a site that a reload has turned into a relay

	reading *session.ReadProgress // nil unless the client may have a backlog
	pending *pendingHandshake     // of the client, until the member responds
}

// A relayEnd is one of the two streams; it receives that stream's events.
type relayEnd struct {
	r           *relay
	t           session.Transport // nil once closed
	*splice.End                   // of the bridge, which has no connections before the relay is open
}

func (w *Worker) newRelay() *relay {
	y := &relay{w: w}
	y.near, y.far = relayEnd{r: y, End: &y.client}, relayEnd{r: y, End: &y.server}
	splice.Join(&y.client, &y.server)
	return y
}

// Data implements [session.Handler]. What the client sends before the member has agreed is held, and the client is not
// read from again.
func (e *relayEnd) Data(p []byte) {
	switch y := e.r; {
	case e == &y.far && y.open:
		y.fromServer(p)
		y.watchBacklog(len(p))
	case e == &y.far:
		y.readResponse(p)
	case y.deaf:
	case y.open:
		y.fromClient(p)
	default:
		y.sent = append(y.sent, p...)
		e.t.Pause()
	}
}

// EOF implements [session.Handler]. Only a relay that carries both directions has a use for half a connection.
func (e *relayEnd) EOF() {
	e.noteEnd(nil)
	if y := e.r; y.open && !y.deaf {
		y.Ends(e.cause())
		e.End.EOF()
		return
	}
	e.t.Close()
}

// noteEnd is [bridge.sideEnded] for a relay that may not be open yet, and then has another member to try.
func (e *relayEnd) noteEnd(err error) {
	switch y := e.r; {
	case !y.open:
	case e == &y.near:
		y.sideEnded(session.Client, err)
	default:
		y.sideEnded(session.Backend, err)
	}
}

// cause is why the conversation ends if this end does so first.
func (e *relayEnd) cause() session.End {
	if e == &e.r.near {
		return session.ByClient
	}
	return session.ByServer
}

// Timeout implements [session.Handler].
func (e *relayEnd) Timeout() {
	switch y := e.r; {
	case !y.open: // the member did not respond in time
		e.t.Abort()
	case e == &y.near:
		y.clientTimeout()
	default:
		e.End.Timeout()
	}
}

// Close implements [session.Session]. A WebSocket gets the code, and a client that still waits for the member's
// response gets 503. An upgrade to another protocol is reset, as in [visit.Close]. Any other client sees its connection end.
func (y *relay) Close(code wsproto.Code, reason string) {
	y.Ends(session.ByServer)
	if y.asks() {
		y.giveUp()
	}
	if y.closeWebSocket(code, reason) {
		return
	}
	y.State = session.StateEnded
	for _, e := range []*relayEnd{&y.near, &y.far} {
		switch {
		case e.t == nil:
		case y.open && !y.client.Framed:
			e.t.Abort()
		default:
			e.t.Close()
		}
	}
}

// RemoteAddr implements [session.Session], as the following methods do.
func (y *relay) RemoteAddr() netip.AddrPort    { return y.remote }
func (y *relay) Kind() session.Kind            { return session.KindBridge }
func (y *relay) Connection() session.Transport { return y.near.t }
func (y *relay) Served() any                   { return nil }
func (y *relay) Describe(*session.About)       {}
func (y *relay) HasBacklog() bool              { return session.IsBehind(y.near.t) }
func (y *relay) IsWaiting() bool               { return y.asks() }

func (y *relay) Drain(code wsproto.Code) bool {
	y.Close(code, "")
	return true
}

// VerifyTunnels finds out for each tunnel to a member whether its far end still
// answers. When a member dies in silence its clients learn of it so, although
// they are connected to this one; a false alarm costs them nothing.
func (w *Worker) VerifyTunnels(member string) {
	w.Walk(func(c session.Session) bool {
		y, ok := c.(*relay)
		if !ok || y.member != member || y.far.t == nil {
			return true
		}
		if y.open {
			y.far.t.Verify()
		} else {
			// The balancer now prefers any other member. If there is none, this one may have been only slow.
			y.tried = slices.DeleteFunc(y.tried, func(m string) bool { return m == member })
			y.far.t.Abort()
		}
		return true
	}, nil)
}

// remove forgets the tunnel when neither end is left.
func (y *relay) remove() {
	if y.near.t == nil && y.far.t == nil {
		y.expiry.disarm()
		y.stopWatching()
		y.w.Over(y, wsproto.CodeNormal)
		y.w.Remove(y)
	}
}

// Closed implements [session.Handler].
func (e *relayEnd) Closed(err error) {
	y := e.r
	e.t = nil
	e.noteEnd(err)
	if e == &y.near {
		y.Ends(session.ByClient)
	}
	defer y.remove()
	if e == &y.far && (y.retries() || y.isReturn && y.asks() && errors.Is(err, syscall.ECONNREFUSED)) {
		y.again()
		return
	}
	if e == &y.far && y.near.t != nil && !y.open {
		y.giveUp()
	}
	y.drop()
	y.Ends(session.ByServer)
	switch {
	case y.open:
		e.End.Closed(err)
	case y.far.t != nil:
		y.far.t.Close()
	}
}

// A relay's buffers hide from the other member that its client is reading, and delay that member's pings. So the relay
// sends Pongs in the client's name while the client works through a backlog.

const (
	// backlogStep is the number of bytes after which a relay looks for a backlog. Fewer fit into any client's kernel.
	backlogStep     = 32 << 10
	backlogInterval = 500 * time.Millisecond
)

// watchBacklog is called after n bytes have been forwarded to the client.
func (y *relay) watchBacklog(n int) {
	if y.reading != nil || y.Out.Volume().Bytes%backlogStep >= uint64(n) || y.frames.state != passOpen || y.near.t == nil {
		return
	}
	y.reading = new(session.ReadProgress)
	y.reading.Look(y.w.Worker, y.near.t)
	y.w.Loop.After(backlogInterval, y.reportReading)
}

func (y *relay) reportReading() {
	if y.near.t == nil || y.far.t == nil {
		return
	}
	isReading := y.reading.Look(y.w.Worker, y.near.t)
	if at := y.clientFrames; isReading && at != nil && at.AtBoundary() && !at.SawClose() && !y.frames.isCutOff && !y.far.t.Over() {
		y.far.t.Write(websocket.AppendSignOfLife(y.w.Worker, nil, session.BackendSide))
	}
	if isReading || y.reading.IsBehind() {
		y.w.Loop.After(backlogInterval, y.reportReading)
	} else {
		y.reading = nil
	}
}
