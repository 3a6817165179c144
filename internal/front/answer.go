package front

import (
	"bytes"
	"errors"

	"github.com/kzfast/kzfast/internal/front/resolve"
	"github.com/kzfast/kzfast/internal/httpproto/http1"
	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/session/resume"
)

// An outcome says what becomes of a connection after one of its requests.
type outcome uint8

const (
	answered outcome = iota // the response is complete: it is sent, and the next request follows
	waits                   // for more of the request, or for its answer
	ended                   // the connection has another owner, or none
)

// A response is one that the gateway generates itself. Its methods prepare it, and [exchange.answer] sends it. Each
// worker has one, which is reset for each request.
type response struct {
	http1.Reply
	delivery
	by     author
	edited bool // it has the route's headers already

	pipelined bool // the client has sent more behind its request, and may go on
}

// An author is who answers, which decides on Date and Server (protocol.md §1.5).
type author uint8

const (
	byService author = iota // both, unless the service wants no Server
	byParser                // a request was not understood: Date alone
	byNobody                // no service was asked: neither
)

// A delivery is what an answer has to know of its request, also when it comes later.
type delivery struct {
	route    *Route // nil before one was found
	wrapping resolve.Wrapping
	upgrade  bool // the request was one
	close    bool // the connection ends with the answer
	isHead   bool // the request was HEAD
	source   bool // it came from an EventSource
	relayed  bool // by another member, which answers the client
	carrier  session.Carrier
	cors     []http1.Field
	renewed  *renewal // nil for most
	varies   bool     // another page may get another answer
	private  bool     // the request belongs to a resumable session, so no cache may store the response

	cookieLogin bool // a cookie may have admitted the request, at its route or at an owner
	owned       bool // own has been called
}

// own replaces what d borrows from the request by copies.
func (d *delivery) own() {
	if !d.owned {
		d.cors, d.owned = ownFields(d.cors), true
	}
}

func ownFields(fields []http1.Field) []http1.Field {
	if len(fields) == 0 {
		return nil
	}
	out := make([]http1.Field, len(fields))
	for i, f := range fields {
		out[i] = http1.Field{Name: f.Name, Value: bytes.Clone(f.Value)}
	}
	return out
}

func (r *response) begin(d delivery) {
	r.Reset()
	r.delivery, r.by, r.edited, r.pipelined = d, byService, false, false
}

// render appends the worker's response to w.Out, as its request asks for it.
func (w *Worker) render() {
	r := &w.res
	w.customize()
	if r.by != byNobody {
		r.Date = w.Date()
	}
	if r.by == byService {
		r.Server = w.server(r.route)
	}
	r.Fields = append(r.Fields, r.cors...)
	if r.renewed != nil {
		r.Fields = append(r.Fields, r.renewed.cookies()...)
	}
	if r.varies {
		r.Add(nameVary, valueOrigin)
	}
	if r.private {
		r.Fields = append(r.Fields, resume.Uncacheable...)
	}
	r.Head = r.isHead
	if r.wrapping == (resolve.Wrapping{}) {
		w.Out = r.Append(w.Out)
	} else {
		w.Out = w.extension.Wrap(w.Out, &r.Reply, r.wrapping)
	}
}

var (
	nameConnection, valueClose = []byte("Connection"), []byte("close")
	nameVary, valueOrigin      = []byte("Vary"), []byte("Origin")
)

// answer sends the worker's response. It reports whether the connection goes on. It
// does not when a client is refused or sent on where others need the connection more.
//
// Every response that the gateway generates leaves here. If nobody has read the request body to its end, the connection
// is closed, so that no part of a body can be parsed as a request (RFC 9112 §9.3).
//
// A response after which the connection closes says so (RFC 9112 §9.6), or a client would send its next request into
// that connection. A drain would close the connection soon, so it ends with this response. Handlers only set
// [delivery.close]. HTTP/2 drops the header, and an envelope moves it to the outer response.
func (x *exchange) answer() bool {
	w, r := x.w, &x.w.res
	if x.bodyUnread {
		r.close = true
	}
	if r.source && !r.relayed && IsTemporaryStatus(r.Status) {
		SetReconnectResponse(&r.Reply)
		r.close, r.edited = true, false
	}
	unneeded := r.upgrade && !r.close && (r.Status == 302 && w.storms() || w.full())
	w.Out = w.Out[:0]
	if w.DrainBegun.Load() && !outlastsDrain(w, r.carrier) {
		r.close = true
	}
	if r.close = r.close || unneeded; r.close {
		r.AddClose()
		w.render()
		x.t.Write(w.Out) // leaves with the FIN
	} else {
		w.render()
		x.t.Send(w.Out)
	}
	x.served(&r.delivery, r.Status, len(r.Body), r.carrier == session.Emulations && r.Status == 201)
	x.settled(r.route)
	x.lastCarrier = r.carrier
	switch {
	case unneeded && !r.pipelined:
		x.setState(stateDone)
		x.in.release(x.w)
		x.t.CloseFast()
	case r.close:
		x.end()
	}
	return !r.close
}

// settled forgets what was found out for a request of route, which is answered: the next shows anew who
// sends it.
func (x *exchange) settled(route *Route) {
	x.cancelBackendHandshake()
	x.admission.end()
	x.requestID = ""
	if route != nil {
		x.keepAliveTimeout = route.KeepAlive
	} else {
		x.keepAliveTimeout = 0
	}
}

// server is the Server line of answers of r, nil when it wants none.
func (w *Worker) server(r *Route) []byte {
	if len(w.name) == 0 || r != nil && r.NoServer {
		return nil
	}
	return w.name
}

// fail prepares the error page for a status.
func (r *response) fail(status int, reason string) outcome {
	r.Fail(status, reason)
	return answered
}

// deny prepares the error page for a request that has not reached a service, for example because no route matches or
// its login has failed.
func (r *response) deny(status int) outcome {
	r.by = byNobody
	return r.fail(status, "")
}

// nothing prepares the 404 for a request that matches no route. The connection is closed, unless req is a handshake.
func (r *response) nothing(req *request) outcome {
	r.close = r.close || !r.upgrade
	r.private = bytes.Contains(req.Query, []byte(resume.Param+"=")) // its service may be back soon
	return r.deny(404)
}

// refuse prepares the error response for a request that violates the protocol. The connection is closed after it.
func (r *response) refuse(err error) outcome {
	status := &http1.StatusError{Status: 400}
	errors.As(err, &status)
	r.by, r.close, r.wrapping, r.cors = byParser, true, resolve.Wrapping{}, nil
	r.Refuse(status)
	return answered
}

// unavailable prepares a 503 that asks the client to retry in a second.
func (r *response) unavailable() outcome {
	r.Add([]byte("Retry-After"), []byte("1"))
	return r.fail(503, "")
}
