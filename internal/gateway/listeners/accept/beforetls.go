package accept

import (
	"cmp"
	"net/http"
	"net/netip"
	"strconv"
	"sync/atomic"
	"time"

	"github.com/kzfast/kzfast/engine"
	"github.com/kzfast/kzfast/internal/front"
)

const (
	// deferPoll is how often a deferred handshake checks whether it can begin.
	deferPoll = 100 * time.Millisecond
	// maxDeferred is the most bytes that are buffered for a deferred handshake. A ClientHello is far smaller.
	maxDeferred = 16 << 10
)

// A beforeTLS handles a new connection to a TLS port until its first byte arrives. Only then does the handshake start,
// so a silent client costs no goroutine, and a client that sends plain HTTP gets a plain HTTP error.
type beforeTLS struct {
	c              *engine.Conn
	client         netip.AddrPort // the address that a load balancer or tunnel has reported; zero if the peer is the client
	worker         *front.Worker  // the worker of c's loop
	startHandshake func(*engine.Conn) engine.Handler
	deferring      *atomic.Bool // see [Upgrade.HoldClients]
	hello          []byte       // bytes received while the handshake is deferred

	lacksCertificate func(hello []byte) bool // see [awaitsCertificate]; may be nil
}

// mustWait reports whether the handshake that begins with hello is deferred.
func (b *beforeTLS) mustWait(hello []byte) bool {
	return b.deferring.Load() || b.lacksCertificate != nil && b.lacksCertificate(hello)
}

// Data implements [engine.Handler]. An HTTP method begins with a capital letter, and a TLS handshake with the byte 22.
func (b *beforeTLS) Data(p []byte) {
	switch {
	case b.hello != nil:
		if b.hello = append(b.hello, p...); len(b.hello) > maxDeferred {
			b.begin(b.hello)
		}
	case 'A' <= p[0] && p[0] <= 'Z':
		b.worker.LogMalformed(p, cmp.Or(b.client, b.c.RemoteAddr()), http.StatusBadRequest, len(plainText))
		b.c.Write([]byte(plainRefusal))
		b.c.Close()
	case b.mustWait(p):
		b.hello = append(b.hello, p...)
		b.c.Loop().After(deferPoll, b.retry)
	default:
		b.begin(p)
	}
}

// retry starts a deferred handshake once no binary upgrade is pending and no certificate is being fetched for it.
func (b *beforeTLS) retry() {
	switch {
	case b.hello == nil || b.c.Closing():
	case b.mustWait(b.hello):
		b.c.Loop().After(deferPoll, b.retry)
	default:
		b.begin(b.hello)
	}
}

func (b *beforeTLS) begin(hello []byte) {
	b.hello = nil
	h := b.startHandshake(b.c)
	b.c.SetHandler(h)
	h.Data(hello)
}

const plainText = "This port speaks TLS: use https or wss instead of http or ws.\n"

var plainRefusal = "HTTP/1.1 400 Bad Request\r\nConnection: close\r\nContent-Type: text/plain\r\nContent-Length: " +
	strconv.Itoa(len(plainText)) + "\r\n\r\n" + plainText

// EOF, Timeout, Drained and Closed implement [engine.Handler].
func (b *beforeTLS) EOF()         { b.c.Close() }
func (b *beforeTLS) Timeout()     { b.c.Close() }
func (b *beforeTLS) Drained()     {}
func (b *beforeTLS) Closed(error) { b.hello = nil }
