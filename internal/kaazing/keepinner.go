package kaazing

import (
	"slices"

	"github.com/kzfast/kzfast/internal/front"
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
	if !i.CanSnapshot() {
		return nil, false
	}
	k := &KeptInner{
		Path: o.path, Protocols: o.protocols, Authorization: i.Authorization, Accept: o.accept, Upgrade: o.upgrade, CORS: front.LinesOf(o.cors), Page: i.Origin,
		Directives: o.directives, Marker: o.marker, Target: i.target, Challenges: i.challenges, Frames: i.frames, Asks: i.asks,
	}
	if q := i.Outer; q != nil {
		k.Request, k.Fields, k.Host, k.Below, k.Query, k.Secure = true, front.LinesOf(q.Fields), q.Host, q.Subpath, q.Query, q.Secure
	}
	if i.held != nil {
		k.Held = slices.Clone(i.held.B)
	}
	return k, true
}

// innerOf returns the snapshots of a WebSocket and of its extended handshake. k is nil for any other session.
func innerOf(about *session.Snapshot) (ws *websocket.WebSocketSnapshot, k *KeptInner) {
	ws, ok := about.What.(*websocket.WebSocketSnapshot)
	if ok {
		k, _ = ws.Receiver.(*KeptInner)
	}
	return ws, k
}

// IsInHandshake reports whether the client of a snapshot is still in the extended handshake, and so has not logged in.
func IsInHandshake(about *session.Snapshot) bool {
	_, k := innerOf(about)
	return k != nil
}

// goOn continues the handshake inside ws.
func (k *KeptInner) goOn(h *extension, about *session.Snapshot, ws *websocket.WebSocketSnapshot, r *front.Route, p front.Passage) {
	w := h.w
	i := &inner{target: k.Target, challenges: k.Challenges, frames: k.Frames, asks: k.Asks, outer: outerRequest{
		path: k.Path, protocols: k.Protocols, accept: k.Accept, upgrade: k.Upgrade,
		cors: front.FieldsOf(k.CORS), directives: k.Directives, marker: k.Marker,
	}}
	i.Nested = front.Nested{Worker: w, Route: r, Origin: k.Page, Authorization: k.Authorization}
	if k.Request {
		i.Outer = &session.Request{Fields: front.FieldsOf(k.Fields), Host: k.Host, Subpath: k.Below, Query: k.Query, Secure: k.Secure}
	}
	if len(k.Held) > 0 {
		i.held = buffers.Clone(k.Held)
	}
	ws.Continue(w.Worker, about, h.phase(i), &innerPassage{p, i})
	if i.asks && i.Socket != nil {
		w.Loop.Post(i.again)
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
		p.i.Conn = t
		open(t)
		return innerConn{p.i}
	})
}

// Continue implements [session.Continuer].
func (p *phase) Continue(ch session.Channel, _ any, _ session.Passage) session.Receiver {
	i := p.next
	i.Socket, p.next = websocket.Of(ch), nil
	return i
}
