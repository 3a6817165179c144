package emulation

import (
	"bytes"

	"github.com/kzfast/kzfast/internal/httpproto/http1"
	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/wsproto/wse"
)

// A Poll is a long-poll: a downstream request whose response is sent as soon as there is data (protocol.md §6.5).
type Poll struct {
	s    *WebSocket
	req  Pending
	head *pollHead
}

// A pollHead holds the response headers that a poll has asked for.
type pollHead struct {
	noSniff                   bool
	contentType, cacheControl []byte
}

var defaultPollHead pollHead

func newPollHead(noSniff bool, contentType, cacheControl []byte) *pollHead {
	if !noSniff && contentType == nil && cacheControl == nil {
		return &defaultPollHead
	}
	return &pollHead{noSniff, bytes.Clone(contentType), bytes.Clone(cacheControl)}
}

// Begin makes req the downstream of s, and reports whether it has to wait for data. If not, the caller must call Fill.
func (p *Poll) Begin(s *WebSocket, req Pending, params *wse.Params) (waits bool) {
	*p = Poll{s, req, newPollHead(params.NoSniff, params.ContentType, params.CacheControl)}
	s.Previous = [2]session.Transport{req.Conn()}
	if s.hasOutput() {
		return false
	}
	s.poll, s.LastWrite = p, s.w.Ticks()
	s.arm()
	return true
}

func (s *WebSocket) hasOutput() bool { return len(s.Queued()) > 0 || s.State != session.StateOpen }

// respondToPoll responds to the waiting poll if there is data. It is posted, so that one response carries everything
// that is written in one turn of the loop.
func (s *WebSocket) respondToPoll() {
	s.set(modePolling, false)
	if s.poll != nil && s.hasOutput() {
		s.poll.respond()
	}
}

func (p *Poll) respond() {
	p.s.poll = nil
	p.req.Resume()
}

// Fill builds the poll's response in r from the queued data. The body aliases the table's scratch buffer.
func (p *Poll) Fill(r *http1.Reply) {
	s, w, h := p.s, p.s.w, p.head
	w.Text = append(w.Text[:0], s.Queued()...)
	w.Text = wse.AppendReconnect(w.Text)
	drained := s.ClearQueue()
	wse.DownstreamHead(r, s.enc, &wse.Params{NoSniff: h.noSniff, ContentType: h.contentType, CacheControl: h.cacheControl}, idleTimeout(s.Route()), true)
	r.Body = w.Text
	s.responded()
	if drained {
		s.Drained()
	}
}

// Timeout handles the timer of the poll's connection, which the session sets.
func (p *Poll) Timeout() { p.s.Timeout() }

// Abort ends the session of a poll whose connection is lost.
func (p *Poll) Abort() {
	p.s.poll = nil
	p.s.reset()
}
