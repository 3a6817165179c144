package front

import (
	"slices"

	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/session/websocket"
	"github.com/kzfast/kzfast/internal/snapshot/columns"
	"github.com/kzfast/kzfast/internal/util/buffers"
)

func init() { columns.Register("inner", new(KeptInner)) }

// A KeptInner is an [inner] handshake on its way into the new process.
type KeptInner struct {
	Path, Protocols, Authorization, Accept, Upgrade, CORS, Page []byte // see outerRequest

	Directives, Marker bool
	Held               []byte
	Target             []byte
	Challenges, Frames int
	Asks               bool

	Request            bool // the back end is told of it, with what follows
	Fields             []byte
	Host, Below, Query []byte
	Secure             bool
}

// Snapshot implements [session.Session].
func (i *inner) Snapshot(session.Passage) (any, bool) {
	o := &i.outer
	if len(o.owners) > 0 { // the snapshot has no room for what they have granted
		return nil, false
	}
	k := &KeptInner{
		Path: o.path, Protocols: o.protocols, Authorization: o.authorization, Accept: o.accept, Upgrade: o.upgrade, CORS: linesOf(o.cors), Page: o.page,
		Directives: o.directives, Marker: o.marker, Target: i.target, Challenges: i.challenges, Frames: i.frames, Asks: i.asks,
	}
	if q := o.request; q != nil {
		k.Request, k.Fields, k.Host, k.Below, k.Query, k.Secure = true, linesOf(q.Fields), q.Host, q.Subpath, q.Query, q.Secure
	}
	if i.held != nil {
		k.Held = slices.Clone(i.held.B)
	}
	return k, true
}

// goOn continues the handshake inside ws.
func (k *KeptInner) goOn(w *Worker, about *session.Snapshot, ws *websocket.WebSocketSnapshot, r *Route, p Passage) {
	i := &inner{w: w, route: r, target: k.Target, challenges: k.Challenges, frames: k.Frames, asks: k.Asks, outer: outerRequest{
		path: k.Path, protocols: k.Protocols, authorization: k.Authorization, accept: k.Accept, upgrade: k.Upgrade,
		cors: fieldsOf(k.CORS), page: k.Page, directives: k.Directives, marker: k.Marker,
	}}
	if k.Request {
		i.outer.request = &session.Request{Fields: fieldsOf(k.Fields), Host: k.Host, Subpath: k.Below, Query: k.Query, Secure: k.Secure}
	}
	if len(k.Held) > 0 {
		i.held = buffers.Clone(k.Held)
	}
	ws.Continue(w.Worker, about, w.extended.phase(i), &innerPassage{p, i})
	if i.asks && i.ws != nil {
		w.Loop.Post(i.again)
	}
}

// again asks the guard that the old process was waiting for.
func (i *inner) again() {
	if !i.done && i.held != nil && i.ws.State == session.StateOpen {
		i.asks = false
		i.requests()
	}
}

// An innerPassage gives the connection to the handshake.
type innerPassage struct {
	session.Passage
	i *inner
}

// Continue implements [session.Passage].
func (p *innerPassage) Continue(number int, open func(session.Transport) session.Handler) {
	p.Passage.Continue(number, func(t session.Transport) session.Handler {
		p.i.t = t
		open(t)
		return innerConn{p.i}
	})
}

// Continue implements [session.Continuer].
func (p *phase) Continue(ch session.Channel, _ any, _ session.Passage) session.Receiver {
	i := p.next
	i.ws, p.next = websocket.Of(ch), nil
	return i
}
