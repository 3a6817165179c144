package front

import (
	"net/http"
	"strconv"

	"github.com/kzfast/kzfast/internal/front/resolve"
	"github.com/kzfast/kzfast/internal/httpproto/http1"
)

// A member's host name may resolve to another member, so that relays arrive at the wrong one. Members detect this by
// probing each other with these headers.

const (
	// ProbeHeader marks an OPTIONS request as a member's probe of a client port. No service sees it.
	ProbeHeader = "Kz-Probe"
	// MemberHeader is the response header that identifies the cluster member which a probe has reached. It is omitted
	// if that member serves the probed path, because relayed clients would then be served there too.
	MemberHeader = "Kz-Member"
)

// MemberTag returns the value of [MemberHeader] that identifies a member: the low 32 bits of its instance ID, in
// hexadecimal.
func MemberTag(instance uint64) string { return strconv.FormatUint(instance&(1<<32-1), 16) }

func isProbe(r *http1.Request) bool {
	return string(r.Method) == http.MethodOptions && r.Count(ProbeHeader) > 0
}

func (x *exchange) serveProbe(req *request) outcome {
	instance := x.w.resumable.Registry().Owner
	if instance == 0 {
		return x.w.res.serveServerOptions()
	}
	if string(req.Head.Path) == "*" || !x.port.hasService(req) {
		x.w.res.Add([]byte(MemberHeader), []byte(MemberTag(instance)))
	}
	return x.w.res.serveServerOptions()
}

// hasService reports whether a service other than a balancer accepts the host and path of req, in any protocol.
func (p *Port) hasService(req *request) bool {
	for _, kind := range [...]resolve.Kind{resolve.KindWebSocket, resolve.KindHTTP} {
		if r, _ := p.Routes.Load().Route(req.target.Authority, req.target.Path, kind); r != nil && r.Balancer == nil {
			return true
		}
	}
	return false
}

// unbound responds to a request that matches no route. If another cluster member has relayed it here by mistake, the
// status is 503, which makes every release retry at a different member.
func (x *exchange) unbound(req *request) outcome {
	if !IsRelayed(req.Head) || x.port.hasService(req) {
		x.refused(NothingBound, nil, req, nil)
		return x.w.res.nothing(req)
	}
	x.w.tell(Refusal{Reason: NothingBound, Client: x.t, Status: http.StatusServiceUnavailable}, req)
	x.w.res.by, x.w.res.close = byNobody, true
	return x.w.res.unavailable()
}
