package httpproxy

import (
	"bytes"
	"cmp"
	"net/netip"
	"strings"

	"github.com/kzfast/kzfast/internal/httpproto/headers"
	"github.com/kzfast/kzfast/internal/httpproto/http1"
	"github.com/kzfast/kzfast/internal/session"
)

// speaksOfHops reports whether a line tells of earlier hops.
func speaksOfHops(name []byte) bool {
	return http1.EqualFold(name, "Forwarded") || http1.HasPrefix(name, "X-Forwarded-")
}

// forwards reports whether a client's line about earlier hops, or any other, goes on. What a back end
// could take for one goes with them. Those that we add to are written again behind the others.
func (s *site) forwards(name []byte) bool {
	switch s.h.o.Forwarded {
	case Exclude, Inject:
		const prefix = "X-Forwarded-"
		return !headers.Alike(name, "Forwarded") && (len(name) < len(prefix) || !headers.Alike(name[:len(prefix)], prefix)) || s.h.o.Forwarded == Inject && passesInjected(name)
	}
	return true
}

// injected are the lines that we add to.
var injected = []string{"X-Forwarded-For", "X-Forwarded-Server", "X-Forwarded-Proto", "X-Forwarded-Host", "Forwarded"}

func passesInjected(name []byte) bool { return speaksOfHops(name) && !http1.IsOneOf(name, injected...) }

// appendForwarded tells the back end who its client is, behind what proxies in front of us have said, and
// what that has asked for: applications believe the first host and protocol that they find.
func (s *site) appendForwarded(dst []byte, v session.Visit, r *http1.Request, host []byte, secure bool) []byte {
	if s.h.o.Forwarded != Inject {
		return dst
	}
	client, by := v.RemoteAddr().Addr().Unmap(), v.LocalAddr().Addr().Unmap()
	if by.WithZone("").IsUnspecified() { // the client has come through a pipe or a tunnel
		by = netip.Addr{}
	}
	element := "for=" + node(client) + ";by=" + node(by) + ";proto=" + session.Proto(secure)
	if len(host) > 0 {
		element += ";host=" + quoted(string(host))
		dst = appendField(dst, "X-Forwarded-Host", string(host))
	}
	dst = appendField(dst, "X-Forwarded-Proto", session.Proto(secure))
	if address := shown(client); s.relayed(r) { // by a member that has written the same
		dst = appendField(dst, "X-Forwarded-For", address)
	} else {
		dst = appendTo(dst, r, "X-Forwarded-For", address)
	}
	return appendTo(appendTo(dst, r, "X-Forwarded-Server", cmp.Or(shown(by), "unknown")), r, "Forwarded", element)
}

// appendTo writes a list on one line: what the request has, then value.
func appendTo(dst []byte, r *http1.Request, name, value string) []byte {
	dst = append(append(dst, name...), ": "...)
	r.Each(name, func(prior []byte) bool {
		if len(bytes.TrimSpace(prior)) > 0 {
			dst = append(append(dst, prior...), ", "...)
		}
		return true
	})
	return append(append(dst, value...), "\r\n"...)
}

func shown(a netip.Addr) string {
	if !a.IsValid() {
		return ""
	}
	return a.WithZone("").String()
}

// node is an address as RFC 7239 §6 writes it.
func node(a netip.Addr) string {
	switch {
	case !a.IsValid():
		return "unknown"
	case a.Is6():
		return `"[` + shown(a) + `]"`
	}
	return a.String()
}

// quoted is a parameter value of RFC 7239 §4: a token, or a quoted string.
func quoted(s string) string {
	if http1.IsToken(s) {
		return s
	}
	return `"` + strings.NewReplacer(`\`, `\\`, `"`, `\"`).Replace(s) + `"`
}
