package kaazing

import (
	"github.com/kzfast/kzfast/internal/front"
	"github.com/kzfast/kzfast/internal/front/resolve"
	"github.com/kzfast/kzfast/internal/kaazing/emulation"
	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/session/streaming"
	"github.com/kzfast/kzfast/internal/util/reuse"
	"github.com/kzfast/kzfast/wsproto/wse"
)

// Options are the settings of one route, for [front.Route].Extension. The zero value turns all protocols on.
type Options struct {
	Strict      bool // Strict makes emulated WebSockets reject every deviation from their specification.
	NoExtended  bool // NoExtended turns off the extended handshake.
	NoEmulated  bool // NoEmulated turns off WebSocket emulation.
	NoCookieAPI bool // NoCookieAPI turns off the cookie helper below /;api/.
}

func optionsOf(r *front.Route) Options {
	o, _ := r.Extension.(Options)
	return o
}

// An extension serves KAAZING's clients on one event loop.
type extension struct {
	w       *front.Worker
	sockets *emulation.Table
	uploads reuse.List[upload]
	phases  map[*front.Route]*phase // These placeholder routes hold the WebSockets until their inner handshake is complete.
	scratch
}

// scratch holds what is valid only while one request is being served.
type scratch struct {
	params    wse.Params // params and path are the results of Decode.
	path      wse.Path
	envelope  envelope
	url, text []byte
}

// New returns the extension for w; see [front.Options].Extension.
func New(w *front.Worker) front.Extension {
	h := &extension{
		w: w, sockets: emulation.NewTable(w.Streams, front.BodyTimeout), uploads: reuse.NewList(w.Reuse, maxIdleUploads, (*upload).reset),
		phases: make(map[*front.Route]*phase),
	}
	w.Reuse.OnPanic(func() { h.scratch = scratch{} })
	w.Reuse.AddScratch(&h.url, &h.text)
	return h
}

// Serve implements [front.Extension].
func (h *extension) Serve(r *front.Request) front.Outcome {
	if r.Resolved().Endpoint == resolve.EndpointCookies {
		return h.serveCookies(r)
	}
	return h.serveEmulated(r)
}

// AwaitsRequest implements [front.Extension].
func (h *extension) AwaitsRequest(s *streaming.Core) bool { return h.sockets.AwaitsRequest(&s.ID) }

// OutlastsDrain implements [front.Extension]. The client of an emulated WebSocket is about to acknowledge our CLOSE in a
// new request, which would be lost if the connection closed.
func (h *extension) OutlastsDrain(c session.Carrier) bool {
	return c == session.Emulations && h.sockets.HasWebSockets()
}

// Restore implements [front.Extension].
func (h *extension) Restore(about *session.Snapshot, r *front.Route, p front.Passage) bool {
	if k, ok := about.What.(*emulation.EmulatedSnapshot); ok {
		h.restoreEmulated(k, about, r, p)
		return true
	}
	ws, k := innerOf(about)
	if k != nil {
		k.goOn(h, about, ws, r, p)
	}
	return k != nil
}
