package front

import (
	"bytes"
	"strings"

	"github.com/kzfast/kzfast/internal/emulation"
	"github.com/kzfast/kzfast/internal/httpproto/httpxe"
	"github.com/kzfast/kzfast/wsproto/wse"
)

// downstream answers the request for a downstream (protocol.md §6.5).
func (x *exchange) downstream(req *request) outcome {
	s := x.w.sessionOf(req)
	if s == nil {
		return x.refuseWSE(wse.ErrGone)
	}
	polls := req.target.Params.Proxy || strings.EqualFold(string(req.header("X-Kaazing-Proxy-Buffering")), "on")
	if err := s.CheckDownstream(req.emulatedHead(), polls); err != nil {
		return x.refuseWSE(err)
	}
	x.lastSession = s
	if req.target.Params.Proxy && !req.target.Params.SameScheme && req.route.Sibling != "" {
		return x.toSibling(req)
	}
	s.Supersede(req.target.Params.Heartbeat)
	if polls {
		return x.longPoll(s, req)
	}
	return x.stream(s, req)
}

// toSibling sends a client behind a buffering proxy to our TLS address. The
// request has used its number up.
func (x *exchange) toSibling(req *request) outcome {
	w := x.w
	w.url = append(w.url[:0], req.route.Sibling...)
	w.url = wse.AppendDataPath(bytes.TrimSuffix(w.url, []byte{'/'}), wse.Downstream, req.target.Emulated.Encoding, &req.target.Emulated.ID)
	w.url = wse.AppendQuery(w.url, req.Head.RawQuery)
	r := &w.res.Reply
	r.Status = 301
	r.Add([]byte("Location"), w.url)
	return answered
}

// stream begins a response that lasts. The connection carries nothing else from now on.
func (x *exchange) stream(s *emulation.WebSocket, req *request) outcome {
	w, p := x.w, req.streamParams()
	if req.via != httpxe.Plain {
		p.BlockPadding = 0
	}
	s.StreamHead(&w.res.Reply, &p)
	w.Out = w.Out[:0]
	w.render()
	s.Stream(x.t, &p, req.route.Strict, func(n int) { x.release(req, n, false) })
	return ended
}

// release logs a response of n bytes so far, whose connection a session has taken over.
func (x *exchange) release(req *request, n int, beginsSession bool) {
	x.served(req.delivery, x.w.res.Status, n, beginsSession)
	x.recycle()
}

// A longPoll is a downstream request that waits for its session to have something to say.
type longPoll struct {
	emulation.Poll
	pendingRequest
}

func (x *exchange) longPoll(s *emulation.WebSocket, req *request) outcome {
	p := &longPoll{pendingRequest: pendingRequest{x, *req.delivery}}
	if !p.Begin(s, p, new(req.streamParams())) {
		p.Fill(&x.w.res.Reply)
		return answered
	}
	p.own()
	x.poll = p
	return waits
}

// Resume implements [emulation.Pending]. The worker may be about to answer another request, whose response is kept.
func (p *longPoll) Resume() {
	x, w := p.x, p.x.w
	x.poll = nil
	other := w.res
	w.res = response{delivery: p.delivery}
	p.Fill(&w.res.Reply)
	goesOn := x.answer()
	w.res = other
	if goesOn {
		x.unpark()
	}
}

// unpark goes on with the connection of an answered poll.
func (x *exchange) unpark() {
	x.t.SetTimeout(x.idleTimeout())
	if x.held == nil {
		return
	}
	x.t.Resume()
	gen := x.gen
	x.w.Loop.Post(func() {
		if x.gen == gen && x.poll == nil && x.up == nil && x.held != nil {
			x.Data(nil)
		}
	})
}
