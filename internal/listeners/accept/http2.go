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
	"github.com/kzfast/kzfast/internal/h2server"
	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/transport"
	"github.com/kzfast/kzfast/internal/util/splice"
	"github.com/kzfast/kzfast/internal/util/throttle"
)

// A TLS port with pages speaks HTTP/2 with clients that want it, and so does a plain one with kz:http2.cleartext or gRPC. Each request is served as one that
// comes over a connection of its own over HTTP/1.1.

const protocolHTTP2 = "h2"

// withoutHTTP2 has clients that speak HTTP/1.1 agree on it while held is true: their connections can go on in
// the new process.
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

func (k *socket) hasPages() bool {
	for _, p := range k.ports {
		if p.pages {
			return true
		}
	}
	return false
}

// idleHTTP2 is how long a connection stays at least without a request: it costs little, and a new one
// a handshake.
const idleHTTP2 = 30 * time.Second

// overHTTP2 is for the connections over HTTP/2 of a port.
func (ls *Listeners) overHTTP2(p *port) *h2server.Options {
	return &h2server.Options{
		Head: p.Head.MaxBytes, Idle: max(p.Idle, p.keep, idleHTTP2), GRPC: p.grpc,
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
		Broken: func(c session.Transport, err error) {
			ls.Refused(&front.Refusal{Reason: front.BadRequest, Client: c, Err: err})
		},
	}
}

// A pacingLog names the clients whose requests are delayed: each once a minute, and up to ten in a minute.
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

// leaveHTTP2 asks all clients over HTTP/2 to go on with new connections, and returns how many there
// still are. Their requests under way are answered.
func (ls *Listeners) leaveHTTP2() (left int) {
	for i, w := range ls.streams {
		if n := w.Count(); n > 0 {
			left += n
			ls.Engine.Loop(i).Post(func() { w.Leave() })
		}
	}
	return left
}

// A stream is a request over HTTP/2, as a connection of its own.
type stream struct{ *h2server.Stream }

// Loop implements [accepted].
func (s stream) Loop() *engine.Loop { return s.Under().(accepted).Loop() }

// bareStream is [front.Port].StreamOf. It looks through no wrapper, since that may have to see every byte.
func bareStream(t session.Transport) front.HTTP2Stream {
	if s, ok := t.(stream); ok {
		return s.Stream
	}
	return nil
}

// streamOf returns the stream that t is, whoever it speaks for.
func streamOf(t session.Transport) (s stream, ok bool) {
	t, _ = transport.SenderOf(t)
	s, ok = t.(stream)
	return s, ok
}

// A stream cannot leave its loop. Where a connection would go to another loop, one end
// of a pair of sockets does, and a joint carries the bytes to and fro.

// Move implements [accepted]; see [stream.pair].
func (s stream) Move(*engine.Loop, []byte) { s.Abort() }

// pair puts a joint behind s and returns its far end.
func (s stream) pair() (accepted, error) {
	b := &joint{stream: splice.End{Conn: s.Stream, Framed: true}}
	splice.Join(&b.stream, &b.End)
	far, err := s.Loop().Pair(b.open)
	if err != nil {
		return nil, err
	}
	s.SetTimeout(0)
	s.SetHandler(&b.stream)
	s.Resume()
	return forwarded{accepted: far, client: s.RemoteAddr(), chain: CertificateOn(s), by: transport.HTTP2}, nil
}

// A joint splices a stream to a socket on its loop, and is the handler of the socket.
type joint struct {
	splice.End
	stream splice.End
}

func (b *joint) open(c *engine.Conn) engine.Handler {
	b.Conn = c
	return b
}

// EOF ends the stream: whoever serves the request half-closes only behind the response.
func (b *joint) EOF() { b.Close() }
