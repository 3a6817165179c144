package front

import (
	"github.com/kzfast/kzfast/internal/emulation"
	"github.com/kzfast/kzfast/internal/front/resolve"
	"github.com/kzfast/kzfast/internal/resume"
	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/transport"
)

// A target is what a request asks for. Package resolve makes it, and nothing here changes it.
type target = resolve.Target[*Route]

// setTarget is how a request gets its method, host, path, route and owners. An admission has to follow.
func (req *request) setTarget(t *target) {
	req.target, req.route, req.owners = t, t.Route, t.Owners
	t.Describe(&req.Request)
}

// IsSecure implements [resolve.Client], as the following four methods do.
func (req *request) IsSecure() bool { return req.port.Secure }

func (req *request) Proxied(route *Route) (host, scheme []byte) {
	if req.port.Public == nil {
		return nil, nil
	}
	return req.port.Public(req.Client, route, req.Head)
}

func (req *request) IsTrusted() bool { return req.Client.Peer().Trusted }
func (req *request) IsRelayed() bool { return req.Client.Peer().NamedBy == transport.Member }

func (req *request) WantsSession() bool {
	intent := resume.ParseHandshake(req.Head).Intent
	return intent == resume.BeginSocket || intent.IsReturn()
}

// maxPooledTarget is the most memory, in bytes, that a pooled visit keeps for the target of its next request.
const maxPooledTarget = 256

// TargetOf returns what the client of c has asked the router for. The target is empty if that was the accept URI itself.
func TargetOf(c session.Session) (session.Target, resolve.Kind) {
	target, kind := session.TargetOf(c), resolve.KindWebSocket
	switch c := c.(type) {
	case *resume.Stream:
		target, kind = c.Target(), resolve.KindHTTP
	case *emulation.EventStream:
		kind = resolve.KindHTTP
	case *visit:
		if len(c.target) > 0 { // else the old process has begun it
			target = session.Target(c.target)
		}
		if !c.upgrade {
			kind = resolve.KindHTTP
		}
	}
	return target, kind
}

// TakeTarget is for [resume.ClientVisit].
func (v *visit) TakeTarget() session.Target {
	t := session.Target(v.target)
	v.target = nil
	return t
}
