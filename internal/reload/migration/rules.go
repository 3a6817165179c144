package migration

import (
	"slices"

	"github.com/kzfast/kzfast/internal/front"
	"github.com/kzfast/kzfast/internal/httpproto/origin"
	"github.com/kzfast/kzfast/internal/reload/catalog"
	wire "github.com/kzfast/kzfast/internal/reload/snapshot/gateway"
	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/session/websocket"
)

// A review finds the clients of a route who may not stay, now that its rules are others.
type RuleChange struct {
	before, now *wire.Rules
	was, realm  *wire.Realm // in which clients had to log in, and have to now
}

// CompareRules returns nil when nothing has changed for the clients of a route.
func CompareRules(before, now *wire.Rules, realms, realmsNow map[string]*wire.Realm) *RuleChange {
	if before == nil || now == nil { // another release does not say
		return nil
	}
	v := &RuleChange{before, now, realms[before.Realm], realmsNow[now.Realm]}
	same := now.Realm == "" || v.was.Equal(v.realm) && catalog.HasRoles(before.Roles, now.Roles)
	if same && !v.hasNewAuthServer() && v.sameOrigins() && (before.Certificate || !now.Certificate) && v.sameType() {
		return nil
	}
	return v
}

// hasNewAuthServer reports whether clients need the consent of a server that has not been asked about them.
func (v *RuleChange) hasNewAuthServer() bool {
	return v.now.AuthServer != "" && v.now.AuthServer != v.before.AuthServer
}

// sameType also holds when it is not known.
func (v *RuleChange) sameType() bool {
	return v.before.Type == v.now.Type || v.before.Type == "" || v.now.Type == ""
}

// sameOrigins compares texts, in which an empty list is like none.
func (v *RuleChange) sameOrigins() bool {
	return catalog.Digest(*v.before.Origins) == catalog.Digest(*v.now.Origins)
}

// of returns nil for a client who may stay.
func (v *RuleChange) CheckSession(k *session.Kept) *Cause {
	if v == nil {
		return nil
	}
	if v.now.Certificate && !v.before.Certificate {
		return &CertificateNeeded
	}
	if f := v.checkOrigin(k.Origin); f != nil || isInInnerHandshake(k) {
		return f
	}
	if f := v.checkUser(k.User); f != nil || v.sameType() || v.now.Continues && !k.Busy() {
		return f
	}
	return &ServiceTypeChanged
}

// CheckRequest is of for an HTTP request in flight, which needs nothing of the new service.
func (v *RuleChange) CheckRequest(user, page string) *Cause {
	switch {
	case v == nil:
		return nil
	case v.now.Certificate && !v.before.Certificate:
		return &CertificateNeeded
	case v.checkOrigin(page) == &OriginDenied: // a page that is only allowed other methods than GET is "unsure"
		return &OriginDenied
	}
	return v.checkUser(user)
}

// shakes reports whether a client is still in the vendor's inner handshake, in which it is asked
// for its login.
func isInInnerHandshake(k *session.Kept) bool {
	ws, ok := k.What.(*websocket.KeptWebSocket)
	if ok {
		_, ok = ws.Receiver.(*front.KeptInner)
	}
	return ok
}

func (v *RuleChange) checkOrigin(page string) *Cause {
	switch {
	case page == "" || v.sameOrigins() || allows(v.now.Origins, page):
		return nil
	case v.now.Origins.CoversPage(page):
		if !allows(v.before.Origins, page) { // so it has connected to its own host
			return nil
		}
		return &OriginsChanged
	case page == session.OtherOrigin || !allows(v.before.Origins, page): // a balancer has let it in
		return &OriginsChanged
	}
	return &OriginDenied
}

func allows(p *origin.Policy, page string) bool {
	return origin.Decide(p, &origin.Request{Method: []byte("GET"), Origin: []byte(page)}).Verdict == origin.Allow
}

func (v *RuleChange) checkUser(name string) *Cause {
	switch {
	case v.hasNewAuthServer():
		return &LoginNeeded
	case v.now.Realm == "":
		return nil
	case name == "" || v.was == nil || v.realm == nil:
		return &LoginNeeded
	case v.was.Logins != v.realm.Logins:
		return &LoginChanged
	}
	before, known := v.was.Users[name]
	now, still := v.realm.Users[name]
	switch {
	case known && !still && v.realm.Files:
		return &UserDenied
	case known != still || before.Password != now.Password:
		return &LoginChanged
	case catalog.HasRoles(now.Roles, v.now.Roles):
		return nil
	case v.realm.Files:
		return &UserDenied
	case slices.Equal(before.Roles, now.Roles) && catalog.HasRoles(v.before.Roles, v.now.Roles): // others come from a server
		return nil
	}
	return &LoginChanged
}
