package refusals

import (
	"net/http"

	"github.com/kzfast/kzfast/conf"
	"github.com/kzfast/kzfast/internal/front"
)

// explain says why a client was turned away, what lets him in, and where that was
// decided.
func (r *OfAccept) explain(f *front.Refusal) (text, remedy string, at conf.Pos) {
	if r.Accept != nil {
		at = r.Accept.Pos
	}
	switch f.Reason {
	case front.NothingBound:
		return "no service accepts this host and path", "the host and port that clients use must be those of an <accept>, character by character; one at 0.0.0.0 takes any host", at
	case front.PathBeyond:
		return "the path goes on behind that of the service", "connect to " + f.Route.Accept, at
	case front.Withdrawn:
		return "the service is withdrawn while its back end is gone", "", at
	case front.OriginRefused:
		if c := r.Service.CrossSite; len(c) > 0 {
			at = c[0].Pos
		} else {
			at = r.Service.Pos
		}
		return "pages of this origin may not use the service", "", at
	case front.LoginRefused:
		return "wrong credentials or certificate, or a role is missing", "", r.Service.ProtectedAt
	case front.LoginPutOff:
		return "the login server cannot be asked, the token's signing key has not been fetched yet, or too many logins of this user or client have failed", "", r.Service.ProtectedAt
	case front.NoSubprotocol:
		return "the client offers no subprotocol that the service speaks", "", at
	case front.NotUpgraded:
		return "plain HTTP at the address of a WebSocket service", "connect with a WebSocket client, such as 'kzfast client'", at
	case front.BadRequest, front.BadVersion:
		switch f.Answer() {
		case http.StatusRequestHeaderFieldsTooLarge:
			return "the request head is too large (kz:http.header.max)", "send fewer or shorter headers and cookies, or raise kz:http.header.max in <accept-options>", at
		case http.StatusRequestURITooLong:
			return "the request target is too long", "the limit of 8 KiB is fixed: move data from the URL into a header or the body", at
		case http.StatusRequestEntityTooLarge:
			return "the request body is too large for a service that takes no uploads", "the limit is fixed: send uploads to an http.proxy service", at
		}
		return "the request breaks the protocol", "", at
	case front.Late:
		return "the request did not come in time", "for slow clients raise kz:handshake.timeout in <kz:gateway>; a request body may pause for 30 s", at
	case front.NoTarget:
		return "no member is there for the clients of this balancer", "start a member that offers a service to it, or end a drain", at
	case front.NoTLS:
		return "the TLS handshake failed", "", at
	case front.Draining:
		return "this member is being stopped", "", at
	case front.NetworkDenied, front.AtClientLimit:
		return r.explainLimit(f.Option)
	case front.NoRoom:
		return "this member holds as many connections as it may", "raise kz:maximum.connections and the limit of open files, or the memory limit if the alarm memory_scarce is raised; or add a member", at
	}
	return "", "", at
}
