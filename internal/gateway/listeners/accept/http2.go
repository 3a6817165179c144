package accept

import (
	"cmp"
	"crypto/tls"
	"log/slog"
	"net/netip"
	"slices"
	"time"

	"github.com/kzfast/kzfast/engine"
	"github.com/kzfast/kzfast/internal/front"
	"github.com/kzfast/kzfast/internal/front/h2server"
	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/transport"
	"github.com/kzfast/kzfast/internal/util/throttle"
)

// A TLS port that has an HTTP service offers HTTP/2, and so does a cleartext port with kz:http2.cleartext or
// gRPC. Each stream is served as if it were an HTTP/1.1 request on its own connection.

const protocolHTTP2 = "h2"

// withoutHTTP2 changes config so that clients that support HTTP/1.1 negotiate it while held returns true. Unlike HTTP/2
// connections, theirs can be transferred to a new process.
func withoutHTTP2(config *tls.Config, held func() bool) {
	others := config.GetConfigForClient
	config.GetConfigForClient = func(h *tls.ClientHelloInfo) (own *tls.Config, err error) {
		if others != nil {
			own, err = others(h)
		}
		if err != nil || !held() || !slices.Contains(h.SupportedProtos, "http/1.1") {
			return own, err
		}
		own = cmp.Or(own, config).Clone()
		own.NextProtos = slices.DeleteFunc(slices.Clone(own.NextProtos), func(p string) bool { return p == protocolHTTP2 })
		return own, nil
	}
}

func (k *socket) hasHTTPServices() bool {
	for _, p := range k.ports {
		if p.pages {
			return true
		}
	}
	return false
}

// idleHTTP2 is the minimum idle timeout of an HTTP/2 connection. An idle connection is cheap, and a new one costs a
// handshake.
const idleHTTP2 = 30 * time.Second

// http2Options returns the options for the HTTP/2 connections of a port.
func (ls *Listeners) http2Options(p *port) *h2server.Options {
	return &h2server.Options{
		MaxHeadBytes: p.Head.MaxBytes, IdleTimeout: max(p.Idle, p.keep, idleHTTP2), GRPC: p.grpc,
		Open: func(s *h2server.Stream) session.Handler {
			t := stream{s}
			current := p.Current(t)
			if current == nil {
				s.Dismiss()
				return nil
			}
			return ls.Workers[t.Loop().Index()].Open(t, current)
		},
		SendTimeout:   ls.Engine.SendTimeout(),
		OnSendTimeout: func(c session.Transport) { c.(accepted).Loop().ReportSendTimeout(c.RemoteAddr()) },
		OnPaced:       func(c session.Transport) { ls.pacing.report(ls.Log, c.RemoteAddr()) },
		OnError: func(c session.Transport, err error) {
			ls.Refused(&front.Refusal{Reason: front.BadRequest, Client: c, Err: err})
		},
	}
}

// A pacingLog logs the HTTP/2 clients whose requests are delayed: each client once a minute, and at most ten clients a
// minute.
type pacingLog struct{ clients, lines throttle.Throttle }

func (p *pacingLog) report(log *slog.Logger, client netip.AddrPort) {
	now := time.Now()
	if !p.clients.First(client.String(), now) {
		return
	}
	if suppressed, ok := p.lines.Allow("", 10, time.Minute, now); ok {
		log.Warn("client slowed", "reason", "it abandons too many HTTP/2 requests before their response", "client", client, "suppressed", suppressed)
	}
}

// leaveHTTP2 sends GOAWAY on all HTTP/2 connections, and returns how many are still open. Requests in flight are
// completed.
func (ls *Listeners) leaveHTTP2() (left int) {
	for i, w := range ls.streams {
		if n := w.Count(); n > 0 {
			left += n
			ls.Engine.Loop(i).Post(func() { w.Leave() })
		}
	}
	return left
}

// A stream presents an HTTP/2 request as a connection of its own.
type stream struct{ *h2server.Stream }

// Loop implements [accepted].
func (s stream) Loop() *engine.Loop { return s.Under().(accepted).Loop() }

// bareStream implements [front.Port].StreamOf. It returns nil for a wrapped stream, since the wrapper may have to see
// every byte.
func bareStream(t session.Transport) front.HTTP2Stream {
	if s, ok := t.(stream); ok {
		return s.Stream
	}
	return nil
}

// streamOf returns the HTTP/2 stream behind t, also if t carries a forwarded client.
func streamOf(t session.Transport) (s stream, ok bool) {
	t, _ = transport.SenderOf(t)
	s, ok = t.(stream)
	return s, ok
}

// A stream cannot move to another loop. Where a connection would move, one end of a socket pair moves instead, and a
// joint copies the bytes between the stream and the other end.

// Move implements [accepted]; see [stream.pair].
func (s stream) Move(*engine.Loop, []byte) { s.Abort() }

// pair splices s to one end of a new socket pair, and returns the other end.
func (s stream) pair() (accepted, error) {
	b := &streamSplice{stream: transport.SpliceEnd{Conn: s.Stream, Framed: true}}
	transport.Splice(&b.stream, &b.SpliceEnd)
	other, err := s.Loop().Pair(b.open)
	if err != nil {
		return nil, err
	}
	s.SetTimeout(0)
	s.SetHandler(&b.stream)
	s.Resume()
	return forwarded{accepted: other, client: s.RemoteAddr(), chain: CertificateOn(s), by: transport.HTTP2}, nil
}

// A streamSplice splices a stream to a socket on its loop, and is the handler of the socket.
type streamSplice struct {
	transport.SpliceEnd
	stream transport.SpliceEnd
}

func (b *streamSplice) open(c *engine.Conn) engine.Handler {
	b.Conn = c
	return b
}

// EOF ends the stream, because the request's handler half-closes the socket only after the response.
func (b *streamSplice) EOF() { b.Close() }
