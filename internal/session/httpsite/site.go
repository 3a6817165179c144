package httpsite

import (
	"net/netip"

	"github.com/kzfast/kzfast/internal/httpproto/http1"
	"github.com/kzfast/kzfast/internal/outcomes"
	"github.com/kzfast/kzfast/internal/session"
)

// A Site is a service that answers plain HTTP requests on the event loops, such as a proxy or a
// directory. Each accept URI has one of its own.
type Site interface {
	// Visit begins to answer the request of v. A nil Visitor says that v.Reply has the whole
	// answer.
	Visit(v Visit) Visitor
}

// A Visitor is what a [Site] has under way for one request. It is told what happens at the
// client's side.
type Visitor interface {
	// Content lends the next bytes of the request's content, framed as the client has framed them.
	// whole says that they are the last; p may be empty then.
	Content(p []byte, whole bool)
	// Drained says that the client has read what made [Visit].Over true.
	Drained()
	// Left says that the client has gone, or is made to. Nothing may be done with the visit any more.
	Left()
	// Abandoned comes before Left if the visit ends early, and before the access log has its line. visit is nil for a subrequest.
	Abandoned(visit session.Session)
	// OutlastsHalfClose reports whether it goes on for as long as it likes after its client has half-closed the connection
	// behind the request. Any other takes a late FIN, or 5 s without progress after an early one, for a client that has left.
	OutlastsHalfClose() bool
	// HalfClosed reports that half-close.
	HalfClosed()
	// IsWaiting reports whether the request has yet to reach a backend.
	IsWaiting() bool
	// Outcomes returns the recorder for the outcome of a [Visit].Switch, or nil.
	Outcomes() *outcomes.Recorder
}

// A Requester has an HTTP request and takes its response: a [Visit], or a subrequest of the gateway. Its methods are for the loop.
//
// A site calls Respond once, then Write, and End behind the last byte. After End, Cut, Left and a successful Retry, it
// must not use the requester. A site may end the request while it is being called, even in Site.Visit. The end then takes
// effect when that call returns.
type Requester interface {
	// Request is valid until Site.Visit returns.
	Request() *session.Request
	Worker() *session.Worker
	RemoteAddr() netip.AddrPort
	// LocalAddr is where the client has connected; zero if that is not known.
	LocalAddr() netip.AddrPort

	// Respond sends the head of a backend, which passes as it is. unframed says that the content has neither a length nor
	// chunks, and ends with the connection. fields have no word on the connection; they may be changed.
	Respond(status int, reason []byte, fields []http1.Field, unframed bool)
	// Write sends content, framed as the head has announced.
	Write(p []byte)
	// End says that the answer is complete.
	End()
	// Cut ends a response that is missing or incomplete. A client can tell that from how its connection ends.
	Cut()

	// SetVisitor makes v receive all further events.
	SetVisitor(v Visitor)
	// Retry serves the request again. It reports false if part of the response has been sent, if the request has been
	// retried twice, or if it must not reach a backend more than once.
	Retry() bool
	// IsRetry reports whether the request is being served again.
	IsRetry() bool

	// Attach gives the client's connection something to close when it ends, in place of what it had;
	// Attached is that.
	Attach(c Companion)
	Attached() Companion
}

// A Visit is a client's plain HTTP request at a [Site]. It adds what takes a connection: a request body, backpressure,
// interim responses and upgrades. Stream may take the place of Respond, and Answer ends the visit as End does.
type Visit interface {
	Requester
	// Reply is an answer to fill in, whose fields live until it has been sent by Answer, or by the
	// return of Site.Visit.
	Reply() *http1.Reply
	Answer()

	// Inform sends an interim answer, such as 103.
	Inform(status int, reason []byte, fields []http1.Field)
	// Duplex declares, before Respond, that the site will read the request body to its end before it calls End. Otherwise a
	// response that begins before the body has ended closes the connection.
	Duplex()
	// Stream sends the head of Reply, as Answer would, for a body of length bytes that follows by Write or SendFile. With a
	// negative length the server frames the body.
	Stream(length int64)
	// Switch responds with 101, and splices the client to server, whose first bytes have been read already. The site gives
	// up server, and hears of the visit only once more, by Left.
	Switch(reason []byte, fields []http1.Field, server session.Transport, first []byte)
	// SendFile is [session.Transport].SendFile for bytes that Write would get. It is unsupported for a body that the visit has to
	// frame or change.
	SendFile(fd int, offset int64, n int) (sent int, err error)
	// SpliceFrom is [session.Transport].SpliceFrom for such bytes. It moves none of such a body, or of one that has a rate.
	SpliceFrom(fd, n int) (moved int)
	// CloseWrite half-closes the client's connection behind an unframed response. The client may go on sending.
	CloseWrite()
	// Over reports that the client is slow to read: Drained follows.
	Over() bool
	// IsYielding reports whether it is Over only until the next turn of the loop, and not because its client is slow.
	IsYielding() bool
	// Room is the most bytes that should be written now: 0 while Over, and few if the route has a rate or the
	// HTTP/2 connection is congested.
	Room() int
	// Pause and Resume hold back the content of the request.
	Pause()
	Resume()
	// CheckReset reports whether a paused client has reset its connection, which nothing else would notice. Left follows.
	CheckReset() bool
}

// A Companion belongs to one client's connection and ends with it.
type Companion interface{ Close() }

// NoVisitor is the [Visitor] of a request whose site has nothing under way. Others embed it for the events that they ignore.
type NoVisitor struct{}

// Content implements [Visitor], as the following methods do.
func (NoVisitor) Content([]byte, bool)         {}
func (NoVisitor) Drained()                     {}
func (NoVisitor) Left()                        {}
func (NoVisitor) Abandoned(session.Session)    {}
func (NoVisitor) IsWaiting() bool              { return false }
func (NoVisitor) Outcomes() *outcomes.Recorder { return nil }
func (NoVisitor) HalfClosed()                  {}
func (NoVisitor) OutlastsHalfClose() bool      { return false }
