package dialer

import (
	"cmp"
	"encoding/base64"
	"fmt"
	"io"
	"net/http"
	"net/url"

	"github.com/kzfast/kzfast/internal/httpproto/http1"
	"github.com/kzfast/kzfast/internal/session"
)

// A ForwardProxy is an HTTP proxy through which connections are opened with the CONNECT method (RFC 9110 §9.3.6).
type ForwardProxy struct {
	Name   string // the proxy's host and port, for error messages
	User   *url.Userinfo
	Target string // the host and port to connect to; not resolved here, since the proxy's rules probably use the name
}

// maxProxyResponse limits the response to CONNECT, in bytes.
const maxProxyResponse = 64 << 10

func (p *ForwardProxy) request() []byte {
	head := http1.AppendField([]byte("CONNECT "+p.Target+" HTTP/1.1\r\n"), "Host", p.Target)
	head = http1.AppendField(head, "User-Agent", http1.Agent)
	if p.User != nil {
		password, _ := p.User.Password()
		head = http1.AppendField(head, "Proxy-Authorization", "Basic "+base64.StdEncoding.EncodeToString([]byte(p.User.Username()+":"+password)))
	}
	return append(head, "\r\n"...)
}

// parseResponse parses the proxy's response to CONNECT from the bytes in read. It reports whether the response is
// complete, and returns an error unless it is a success. No data can follow it, because the client speaks first in all
// protocols that use a proxy.
func (p *ForwardProxy) parseResponse(read []byte) (isComplete bool, err error) {
	var r http1.Response
	switch n, err := r.ParseLoose(read); {
	case err != nil:
		return true, fmt.Errorf("the proxy %s sent an invalid response to CONNECT: %w", p.Name, err)
	case n == 0 && len(read) < maxProxyResponse:
		return false, nil
	case n == 0:
		return true, fmt.Errorf("the response of the proxy %s to CONNECT is too long", p.Name)
	case r.Status == http.StatusProxyAuthRequired:
		return true, fmt.Errorf("the proxy %s returned 407: credentials are missing or wrong; put user:password@ before the host in <kz:reverse.proxy>", p.Name)
	case r.Status/100 != 2:
		return true, fmt.Errorf("the proxy %s refused CONNECT with %d %.64s; allow the host and port of the tunnel endpoint on the proxy", p.Name, r.Status, r.Reason)
	}
	return true, nil
}

// sendConnect sends the CONNECT request on t. It returns a handler that reads the response, and passes t on to next
// after a success.
func (p *ForwardProxy) sendConnect(t session.Transport, next *handshakingConn) session.Handler {
	t.Write(p.request())
	return &proxyHandshake{Handler: next, next: next, proxy: p, t: t}
}

// A proxyHandshake handles a connection to a forward proxy until the response to CONNECT has arrived.
type proxyHandshake struct {
	session.Handler // next, embedded as an interface so that its Connected method is not promoted

	next  *handshakingConn
	proxy *ForwardProxy
	t     session.Transport
	read  []byte
	err   error
}

func (h *proxyHandshake) Data(p []byte) {
	h.read = append(h.read, p...)
	switch isComplete, err := h.proxy.parseResponse(h.read); {
	case err != nil:
		h.fail(err)
	case isComplete:
		h.t.SetHandler(h.next)
		h.next.Connected()
	}
}

func (h *proxyHandshake) fail(err error) {
	h.err = err
	h.t.Abort()
}

func (h *proxyHandshake) EOF()             { h.fail(io.ErrUnexpectedEOF) }
func (h *proxyHandshake) Closed(err error) { h.next.Closed(cmp.Or(h.err, err)) }
