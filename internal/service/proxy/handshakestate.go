package proxy

import (
	"net/netip"
	"slices"
	"time"

	"github.com/kzfast/kzfast/internal/httpproto/http1"
	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/upstream"
	"github.com/kzfast/kzfast/internal/util/reuse"
	"github.com/kzfast/kzfast/wsproto"
)

// A handshake is the state of a client's handshake with a backend, until one has accepted it. It then goes back to the
// loop's free list, so nothing that the session keeps may point into it. A handshake that ends in any other way is left
// to the garbage collector.
type handshake struct {
	request   *clientRequest                   // request is nil if no part of the client's request is forwarded.
	protocols []string                         // protocols are the subprotocols to offer. It is nil once the client has been told one.
	offer     string                           // offer is the offer of compression that [session.Compression].DeflateOffer allows, or "".
	client    netip.AddrPort                   // client is the address of the waiting client.
	respond   func(*session.HandshakeResponse) // respond answers the client. It is nil once that has been done.
	since     time.Duration                    // since is when the client began to wait, by [clock].
	response  *session.HandshakeResponse       // response is the response for the client, or nil until there is one.
	backend   session.BackendUse               // backend collects the connection attempts for the access log.

	rewrite func(*upstream.Lease, *http1.Response) []http1.Field // rewrite applies the HTTP proxy's header rules to the response. It may be nil.

	cookie      upstream.CookieRequest
	passesOffer bool // The backend has got the client's own offer of compression.
	forwards    bool // The client's request goes to the backend, and the backend's response to the client.

	memory handshakeMemory
}

// handshakeMemory is what the pointers of a handshake, and of its backend connection, point to.
type handshakeMemory struct {
	request  clientRequest
	response session.HandshakeResponse
	sent     wsproto.Handshake

	requestLines, sentLines []byte
	mark                    reuse.Mark
}

// maxIdleLines is the largest capacity, in bytes, of the header lines that a handshake keeps for its next use.
const maxIdleLines = 2 << 10

// reset clears h for the free list, but keeps the memory of its header lines.
func (h *handshake) reset() {
	emptied := func(lines []byte) []byte {
		if cap(lines) > maxIdleLines {
			return nil
		}
		return lines[:0]
	}
	request, sent := emptied(h.memory.requestLines), emptied(h.memory.sentLines)
	*h = handshake{}
	h.memory.requestLines, h.memory.sentLines = request, sent
}

// maxIdleHandshakes bounds the free list of each loop.
const maxIdleHandshakes = 512

// freeHandshakes returns the free list of w's loop, which all proxy services share.
func freeHandshakes(w *session.Worker) *reuse.List[handshake] {
	list, ok := w.Proxies.(*reuse.List[handshake])
	if !ok {
		list = new(reuse.NewList(w.Reuse, maxIdleHandshakes, (*handshake).reset))
		w.Proxies = list
	}
	return list
}

// takeHandshake returns an empty handshake.
func takeHandshake(w *session.Worker) *handshake {
	h, mark := freeHandshakes(w).Get()
	h.memory.mark = mark
	return h
}

// newHandshake returns the state for the handshakes with backends of the client whose request is r.
func (s *Service) newHandshake(w *session.Worker, client netip.AddrPort, r *session.Request) *handshake {
	h := takeHandshake(w)
	h.offer = r.DeflateOffer
	if !s.tellsBackendOf(r) {
		return h
	}
	m := &h.memory
	h.request = &m.request
	if r.Fields != nil && s.o.Forwarding.Client {
		m.requestLines = s.appendLines(slices.Grow(m.requestLines[:0], linesSize(r)), client.Addr(), r)
		h.request.lines = m.requestLines
	}
	s.describeRequest(h.request, client.Addr(), r)
	return h
}

// addedLinesSize is the usual size in bytes of the header lines that the gateway adds in one step.
const addedLinesSize = 128

// linesSize estimates the size in bytes of the header lines that are forwarded for r.
func linesSize(r *session.Request) int {
	size := addedLinesSize
	for i := range r.Fields {
		size += len(r.Fields[i].Name) + len(r.Fields[i].Value)
	}
	return size
}

// release frees h, whose backend has accepted it. h may be nil.
func (h *handshake) release(w *session.Worker) {
	if h != nil {
		freeHandshakes(w).Put(h, h.memory.mark)
	}
}
