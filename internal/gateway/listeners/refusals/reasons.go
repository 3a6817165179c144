package refusals

import (
	"cmp"
	"errors"
	"fmt"
	"net/http"

	"github.com/kzfast/kzfast/conf"
	"github.com/kzfast/kzfast/internal/front"
	"github.com/kzfast/kzfast/internal/gateway/operators/report"
	"github.com/kzfast/kzfast/internal/httpproto/http1"
)

// explain returns why a client was refused, how to admit it, and the position in the configuration that decided it.
func (r *OfAccept) explain(f *front.Refusal) (text, remedy string, at conf.Pos) {
	if r.Accept != nil {
		at = r.Accept.Pos
	}
	switch f.Reason {
	case front.NothingBound:
		return "no service accepts this host and path", "the host and port that clients use must match an <accept> exactly; an accept at 0.0.0.0 matches any host that has no accept of its own, and with kz:host.fallback on, all hosts", at
	case front.PathBeyond:
		return "the request path is longer than the service's path", "connect to " + f.Route.Accept, at
	case front.Withdrawn:
		return "the service is withdrawn: its backend is down, or an operator has stopped it", "", at
	case front.OriginRefused:
		if c := r.Service.CrossSite; len(c) > 0 {
			at = c[0].Pos
		} else {
			at = r.Service.Pos
		}
		if f.Method != nil {
			return "pages of this origin may not use the method " + report.Excerpt(f.Method), "add the method, or *, to <allow-methods> in the origin's <cross-site-constraint>", at
		}
		return "pages of this origin may not use the service", "", at
	case front.LoginRefused, front.LoginPutOff:
		d := denialOf(f)
		return d.Reason, d.Remedy, r.Service.ProtectedAt
	case front.NoSubprotocol:
		return "the client offers no subprotocol that the service supports", "", at
	case front.NotUpgraded:
		return "plain HTTP request to a WebSocket service", "connect with a WebSocket client, such as 'kzfast client'", at
	case front.BadRequest, front.BadVersion:
		switch f.Answer() {
		case http.StatusRequestHeaderFieldsTooLarge:
			return "the request headers are too large (kz:http.header.max)", "send fewer or shorter headers and cookies, or raise kz:http.header.max in <accept-options>", at
		case http.StatusRequestURITooLong:
			return "the request target is too long (kz:http.uri.max)", "raise kz:http.uri.max in <accept-options>, or move data from the URL into the body", at
		case http.StatusRequestEntityTooLarge:
			if errors.Is(f.Err, front.ErrBodyTooLarge) {
				return "the request body is too large (kz:request.body.max)", fmt.Sprintf("send at most %d bytes, or raise kz:request.body.max", f.Route.MaxBody), at
			}
			return "the request body is too large for a service that takes no uploads", "the limit is fixed: send uploads to an http.proxy service", at
		}
		text, remedy = explainViolation(f.Err)
		return text, remedy, at
	case front.Late:
		return "the request timed out", "for slow request headers raise kz:handshake.timeout in <kz:gateway>; the limit of 30 s for a stalled request body is fixed", at
	case front.NoTarget:
		return "no member is available for this balancer", "start a member with a service for this balancer, or undrain one", at
	case front.NoTLS:
		if f.Status != 0 {
			return "the client's certificate is not from a CA of this service", "add that CA to the file of kz:client.ca-file, or else to the truststore", at
		}
		return "the TLS handshake failed", "", at
	case front.Draining:
		return "this member is shutting down", "", at
	case front.NetworkDenied, front.AtClientLimit:
		return r.explainLimit(f.Option)
	case front.NoRoom:
		return "this member has reached its connection limit", "raise kz:maximum.connections and the limit of open files, or the memory limit if the alarm memory_scarce is raised; or add a member", at
	}
	return "", "", at
}

// denialOf returns the authenticator's explanation of f, or a generic one.
func denialOf(f *front.Refusal) front.Denial {
	if f.Denial == nil {
		return front.Denial{Reason: "the login was refused"}
	}
	return *f.Denial
}

// userOf returns the user name of a refused client, shortened for a log, or "".
func userOf(f *front.Refusal) string { return report.Excerpt([]byte(cmp.Or(denialOf(f).User, f.User))) }

// explainViolation describes the protocol violation err, in as much detail as the parser has given.
func explainViolation(err error) (text, remedy string) {
	text = "the request violates the protocol"
	if status, ok := errors.AsType[*http1.StatusError](err); ok {
		err = status.Err
	}
	switch {
	case err == nil:
		return text, ""
	case errors.Is(err, http1.ErrTrailersTooLarge):
		return "the request has " + err.Error(), "the limit is fixed: send the data in headers or in the body"
	case errors.Is(err, http1.ErrDotSegment):
		remedy = "for keys of S3 or Matrix, set kz:request.dot.segments to forward in the http.proxy; a path that could lead out of its accept or into another is still refused"
	case errors.Is(err, http1.ErrBareLF):
		remedy = "end each line with CRLF"
	}
	return text + ": " + err.Error(), remedy
}
