package emulation

import (
	"github.com/kzfast/kzfast/internal/httpproto/http1"
	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/wsproto/wse"
)

// A Request is the head of an upstream or downstream request, as far as a [WebSocket] checks it.
type Request struct {
	Method   []byte // as the client emulates it
	IsHead   bool   // the real method is HEAD
	Sequence []byte // X-Sequence-No
	Params   *wse.Params
}

// A Pending is a request that the HTTP server has yet to answer: a [Poll] or an [Upload].
type Pending interface {
	// Conn returns its connection.
	Conn() session.Transport
	// Resume ends the wait for the session: a poll is answered, and an upload goes on with the bytes that the server holds.
	Resume()
	// Keep returns its snapshot.
	Keep(session.Passage) (session.KeptRequest, bool)
}

var errUpstream = &http1.StatusError{Status: 400, Reason: "Bad Request"}

// CheckUpstream judges an upstream request; a bad one ends the session.
func (s *WebSocket) CheckUpstream(req *Request) error {
	err := req.number(&s.upSeq)
	switch {
	case err != nil:
	case string(req.Method) != "POST":
		err = wse.MethodError(req.Method)
	case s.up != nil, s.is(modePeerClosed):
		err = errUpstream
	}
	if err != nil {
		s.reset()
	}
	return err
}

// CheckDownstream judges a downstream request; a bad one ends the session.
func (s *WebSocket) CheckDownstream(req *Request, polls bool) error {
	err := req.number(&s.downSeq)
	switch m := string(req.Method); {
	case err != nil:
	case m != "GET" && m != "POST" || req.IsHead:
		err = wse.MethodError(req.Method)
	case polls && !s.is(modeSequenced):
		err = errUpstream
	}
	if err != nil {
		s.reset()
	}
	return err
}

// number checks the sequence number of a request.
func (req *Request) number(q *wse.Sequence) error {
	n, present, err := wse.RequestSequence(req.Sequence, req.Params)
	if err != nil {
		return err
	}
	return q.Advance(n, present)
}
