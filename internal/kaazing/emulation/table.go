// Package emulation implements KAAZING's emulated [WebSocket] (protocol.md §6), a session that runs over plain HTTP
// requests and outlives their connections.
//
// The package parses no request headers and does no admission. Package kaazing finds the session of an admitted request,
// and hands it the connection of a streaming response. The connection of a [Poll] or an [Upload] stays with the HTTP
// server, as a [Pending] request.
//
// Everything belongs to one loop.
package emulation

import (
	"time"

	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/session/streaming"
	"github.com/kzfast/kzfast/wsproto"
	"github.com/kzfast/kzfast/wsproto/wse"
)

// A Table holds the emulated WebSockets of one loop.
type Table struct {
	*streaming.Table
	bodyTimeout time.Duration // how long an upload may be silent

	sockets map[wse.ID]*WebSocket
	expired map[wse.ID]bool // ended sessions whose upstream requests are still accepted; see expire
	frame   wsproto.Frame   // scratch space, valid for the duration of one call
}

// NewTable returns an empty table, which shares the limits of streams.
func NewTable(streams *streaming.Table, bodyTimeout time.Duration) *Table {
	w := &Table{Table: streams, bodyTimeout: bodyTimeout, sockets: make(map[wse.ID]*WebSocket), expired: make(map[wse.ID]bool)}
	w.Reuse.OnPanic(func() { w.frame = wsproto.Frame{} })
	return w
}

// WebSocket returns the session on the route r that the data URL p refers to, or nil.
func (w *Table) WebSocket(p *wse.Path, r *session.Route) *WebSocket {
	if s := w.sockets[p.ID]; s != nil && s.enc == p.Encoding && s.Route().Name == r.Name {
		return s
	}
	return nil
}

// AwaitsRequest reports whether the client of the session id has been sent a PING, CLOSE or RECONNECT to which it has not
// responded yet.
func (w *Table) AwaitsRequest(id *wse.ID) bool {
	s := w.sockets[*id]
	return s != nil && s.State != session.StateEnded && (s.is(modePinged) || s.is(modeServed) && s.Connection() == nil)
}

// expire records a session whose close has timed out, although its client may still be reading. For a while, its
// upstream requests are accepted and discarded, because KAAZING's client libraries drop their unread messages when such
// a request fails.
func (w *Table) expire(id wse.ID) {
	if len(w.expired) < w.MaxWaiting {
		w.expired[id] = true
		w.Loop.After(w.DetachTimeout, func() { delete(w.expired, id) })
	}
}

// HasExpired reports whether the upstream requests of a session that has ended are to be discarded.
func (w *Table) HasExpired(id *wse.ID) bool { return w.expired[*id] }

// HasWebSockets reports whether the table holds any emulated WebSocket.
func (w *Table) HasWebSockets() bool { return len(w.sockets) > 0 }
