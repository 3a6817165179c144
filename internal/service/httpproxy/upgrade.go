package httpproxy

import (
	"bytes"
	"errors"
	"fmt"
	"slices"

	"github.com/kzfast/kzfast/internal/httpproto/http1"
	"github.com/kzfast/kzfast/internal/upstream"
	"github.com/kzfast/kzfast/wsproto"
)

var errSwitched = errors.New("101 that does not fit the request")

// offeredProtocols returns the protocols in the Upgrade fields of r as one list, in the client's order of preference
// (RFC 9110 §7.8). h2c is left out: HTTP/2 on an upgraded connection would escape the path mapping.
func offeredProtocols(r *http1.Request) string {
	var scratch [64]byte
	list := scratch[:0]
	r.Each("Upgrade", func(line []byte) bool {
		list = slices.Grow(list, len(line)*3/2+len(", "))
		for protocol := range http1.Items(line, ',') {
			name := protocol
			if slash := slices.Index(protocol, '/'); slash >= 0 {
				name = protocol[:slash]
			}
			if http1.IsToken(name) && !http1.EqualFold(name, "h2c") {
				list = append(append(list, ", "...), protocol...)
			}
		}
		return true
	})
	return string(bytes.TrimPrefix(list, []byte(", ")))
}

// switchesToOffered reports whether the 101 response r names at least one protocol, and only protocols from the list
// offered. Several protocols mean that they are layered.
func switchesToOffered(r *http1.Response, offered string) bool {
	named := http1.JoinLines(r.Headers(), "Upgrade")
	if len(named) == 0 || !r.HasToken("Connection", "upgrade") {
		return false
	}
	if http1.EqualFold(named, offered) {
		return true
	}
	protocols := slices.Collect(http1.Items(named, ','))
	return len(protocols) > 0 && len(http1.Listed([]byte(offered), protocols)) == len(protocols)
}

// switchProtocols completes the upgrade that the client requested. A 101 counts as a backend failure if it is
// unsolicited, names another protocol, or has a wrong Sec-WebSocket-Accept (RFC 6455 §4.1). Otherwise the connection
// could carry requests that the gateway does not check (CVE-2024-23326).
func (c *connection) switchProtocols(r *http1.Response, in []byte) {
	a, isWebSocket := &c.req, r.HasToken("Upgrade", "websocket")
	accept, _ := r.Header("Sec-WebSocket-Accept")
	switch {
	case !switchesToOffered(r, a.upgrade):
		got, _ := r.Header("Upgrade")
		c.fail(fmt.Errorf("%w: it names %.64q, but the request was for %.64q", errSwitched, got, a.upgrade))
		return
	case isWebSocket && a.key == "": // The client sent no single key, so the backend is not at fault.
		c.abort(errSwitched)
		return
	case isWebSocket && string(accept) != string(wsproto.AppendAccept(nil, []byte(a.key))):
		c.fail(fmt.Errorf("%w: Sec-WebSocket-Accept %.64q", errSwitched, accept))
		return
	}
	c.logAttempt(nil)
	c.lease.Endpoint().RecordResponse(r.Status, c.waited())
	c.lease.Responded(r.Status)
	rc, server, fields := c.rc, c.t, c.handler.responseFields(c, r)
	server.SetTimeout(0)
	rc.SetRequestHandler(&upgradeClaim{lease: c.lease})
	c.t, c.lease = nil, upstream.Lease{}
	c.close()
	rc.Switch(r.Reason, fields, server, in)
}
