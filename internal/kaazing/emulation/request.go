package emulation

import (
	"github.com/kzfast/kzfast/internal/httpproto/http1"
	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/wsproto/wse"
)

// A Request holds the parts of an upstream or downstream request that a [WebSocket] validates.
type Request struct {
	Method   []byte // the emulated method, which may differ from the real one
	IsHead   bool   // the real method is HEAD
	Sequence []byte // the value of the X-Sequence-No header
	Params   *wse.Params
}

// A Pending is a request to which the HTTP server has not responded yet: a [Poll] or an [Upload].
type Pending interface {
	// Conn returns the request's connection.
	Conn() session.Transport
	// Resume tells the HTTP server to continue: it responds to a poll, or passes the buffered bytes of an upload to the
	// session.
	Resume()
	// Snapshot returns the request's snapshot.
	Snapshot(session.Passage) (session.RequestSnapshot, bool)
}

var errUpstream = &http1.StatusError{Status: 400, Reason: "Bad Request"}

// CheckUpstream validates an upstream request. An invalid one ends the session.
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

// CheckDownstream validates a downstream request. An invalid one ends the session.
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
