package client

import (
	"cmp"
	"context"
	"crypto/tls"
	"math/rand/v2"
	"net"
	"net/http"
	"net/http/cookiejar"
	"net/netip"
	"net/url"
	"time"
)

// Options configure [Dial] and [New]. The zero value works.
type Options struct {
	// Header is added to every handshake request, also after a redirect, unless
	// that may lead to a login page: see TrustRedirect. The fields of the
	// handshake itself are refused here, as are values that would end a line.
	Header http.Header
	// Origin is sent as the header of that name unless empty.
	Origin string
	// Subprotocols are offered in this order of preference, each once.
	Subprotocols []string
	// Compress offers to compress messages (permessage-deflate), which costs both sides time. A
	// service of kzfast agrees if it has kz:ws.compression.
	Compress bool
	// Prepare is called before each attempt to connect, and may change what it begins with, such
	// as a token that has ended. A [Client] with Prepare also comes back after HTTP 401 and 403 and
	// close code 1008. An error counts as a failed attempt; ctx ends after HandshakeTimeout. Calls come
	// one at a time, and some beside those of the handlers.
	Prepare func(ctx context.Context, a *Attempt) error
	// Proxy answers the proxy for a request, nil for none: an http, https or socks5 URL, with user
	// and password if it wants them. nil means [http.ProxyFromEnvironment], which reads HTTPS_PROXY
	// for wss, HTTP_PROXY for ws, and NO_PROXY; but no proxy when LookupNetIP or DialContext is set.
	Proxy func(*http.Request) (*url.URL, error)
	// TLS is used for wss; nil means the system's roots. ServerName is filled in. Sessions are
	// resumed, at any member, unless SessionTicketsDisabled is set. With VerifyPeerCertificate or
	// GetClientCertificate, which a resumed handshake does not call, that takes a ClientSessionCache.
	TLS *tls.Config
	// Jar keeps cookies; nil means a jar of its own per Dial or Client.
	Jar http.CookieJar
	// InBand adds ".kl=Y" to the query, so that the balancer answers with a
	// directive inside the socket as it does for browsers, instead of a 302.
	InBand bool
	// MaxRedirects bounds the redirects followed in one attempt, both kinds
	// together; 0 means 5, negative none.
	MaxRedirects int
	// TrustRedirect reports whether credentials may follow an HTTP redirect to a URL, whose scheme is http or https.
	// They are Header, Subprotocols, and the URI's user and query. They always follow the redirects of balancers, and by
	// default none that may lead to a login page on another host (docs/reference/client-libraries.md). It must be safe
	// for concurrent use.
	TrustRedirect func(to *url.URL) bool
	// HandshakeTimeout bounds the connection to one host, from the name lookup
	// to its answer, whatever the number of its addresses. 0 means 10 s, and up
	// to 2 minutes while a gateway shows that it holds the handshake.
	HandshakeTimeout time.Duration
	// AnswerTimeout is how long one address may take for each step: to accept,
	// for TLS, and to answer; 0 means 3 s. Other addresses are tried meanwhile.
	// After two attempts without an answer in time it is twice, then four times
	// as long. With 0, each sign that a gateway holds the handshake restarts it.
	AnswerTimeout time.Duration
	// DirectiveTimeout is how long an InBand client waits for a directive
	// before it takes the server for one that sends none; 0 means 3 s.
	DirectiveTimeout time.Duration
	// Ping is how long the peer may be silent before it is pinged; 0 means 2 s,
	// negative never.
	Ping time.Duration
	// Pong is how long no bytes may move after that before the connection is
	// replaced; 0 means 2.5 s. A peer that was sent much has longer, up to a minute.
	Pong time.Duration
	// ReplaceTimeout is how long a [Client] goes on using such a connection while its replacement is not open. Any sign
	// of life cancels the replacement. With 0 the connection is closed first. A resumable session has its grace period instead.
	ReplaceTimeout time.Duration
	// CloseTimeout bounds the closing handshake; 0 means 5 s.
	CloseTimeout time.Duration
	// ResponseTimeout is how long a response may take. After a move, a [Client] reads the old
	// connection until its last message sent is this old, and for at least a second; 0 means 10 s.
	ResponseTimeout time.Duration
	// MaxMessage is the longest message received, in bytes; 0 means 16 MiB,
	// negative no limit. A longer one fails the connection with 1009.
	MaxMessage int64
	// NoResume declines a resumable session. Otherwise, at a service with kz:client.grace, a [Conn] whose network
	// connection is lost makes a new one unnoticed: each message arrives once and in order, and Write waits only while
	// the gateway's window is full. It ends with [ErrSessionLost] if that does not succeed in time.
	NoResume bool
	// Retry shapes the waits of a [Client]; Dial ignores it.
	Retry Retry

	// LookupNetIP resolves a host name; nil means the system's resolver. A proxy resolves the names
	// of the hosts behind it.
	LookupNetIP func(ctx context.Context, host string) ([]netip.Addr, error)
	// DialContext connects to "ip:port", that of the proxy if there is one; nil means plain TCP.
	DialContext func(ctx context.Context, network, address string) (net.Conn, error)
	// Rand returns a uniform number in [0, 1); nil means math/rand/v2. It is
	// called from one goroutine at a time.
	Rand func() float64
}

// withDefaults returns a copy of o in which nothing is left open.
func (o Options) withDefaults() (Options, error) {
	if o.Jar == nil {
		jar, err := cookiejar.New(nil)
		if err != nil {
			return o, err
		}
		o.Jar = jar
	}
	o.MaxRedirects = max(cmp.Or(o.MaxRedirects, 5), 0)
	o.HandshakeTimeout = cmp.Or(o.HandshakeTimeout, 10*time.Second)
	o.DirectiveTimeout = cmp.Or(o.DirectiveTimeout, 3*time.Second)
	o.AnswerTimeout = cmp.Or(o.AnswerTimeout, 3*time.Second)
	o.Ping = cmp.Or(o.Ping, 2*time.Second)
	o.Pong = cmp.Or(o.Pong, 2500*time.Millisecond)
	o.CloseTimeout = cmp.Or(o.CloseTimeout, 5*time.Second)
	o.ResponseTimeout = cmp.Or(o.ResponseTimeout, 10*time.Second)
	o.MaxMessage = cmp.Or(o.MaxMessage, 16<<20)
	if o.Proxy == nil && o.LookupNetIP == nil && o.DialContext == nil {
		o.Proxy = http.ProxyFromEnvironment
	}
	if o.LookupNetIP == nil {
		o.LookupNetIP = func(ctx context.Context, host string) ([]netip.Addr, error) {
			return net.DefaultResolver.LookupNetIP(ctx, "ip", host)
		}
	}
	if o.DialContext == nil {
		o.DialContext = new(net.Dialer).DialContext
	}
	if o.Rand == nil {
		o.Rand = rand.Float64
	}
	o.Retry = o.Retry.withDefaults()
	return o, nil
}
