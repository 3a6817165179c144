package reload

import (
	"slices"

	wire "github.com/kzfast/kzfast/internal/gateway/reload/upgrade/gateway"
	"github.com/kzfast/kzfast/internal/httpproto/origin"
	"github.com/kzfast/kzfast/internal/kaazing"
	"github.com/kzfast/kzfast/internal/session"
)

// A RuleChange holds the old and new access rules of a route, and decides which connected clients must be closed. A nil
// *RuleChange means that nothing has changed.
type RuleChange struct {
	before, now *wire.Rules
	was, realm  *wire.Realm // These are the route's old and new login realms.
}

// CompareRules returns the change between a route's old and new rules, or nil if it can affect no client.
func CompareRules(before, now *wire.Rules, realms, realmsNow map[string]*wire.Realm) *RuleChange {
	if before == nil || now == nil { // The rules are unknown, as in the snapshot of an early release.
		return nil
	}
	v := &RuleChange{before, now, realms[before.Realm], realmsNow[now.Realm]}
	if v.keepsLogins() && !v.hasNewAuthServer() && v.sameOrigins() && !v.needsNewCertificate() && v.sameType() {
		return nil
	}
	return v
}

// keepsLogins reports whether every client that had a valid login, or needed none, is still admitted.
func (v *RuleChange) keepsLogins() bool {
	if v.now.Realm == "" {
		return true
	}
	return v.was.Equal(v.realm) && HasRoles(v.before.Roles, v.now.Roles)
}

// needsNewCertificate reports whether the route has begun to require a client certificate.
func (v *RuleChange) needsNewCertificate() bool { return v.now.Certificate && !v.before.Certificate }

// hasNewAuthServer reports whether the route has a forward authentication server that has not checked its current
// clients.
func (v *RuleChange) hasNewAuthServer() bool {
	return v.now.AuthServer != "" && v.now.AuthServer != v.before.AuthServer
}

// sameType reports whether the service type is unchanged or unknown.
func (v *RuleChange) sameType() bool {
	return v.before.Type == v.now.Type || v.before.Type == "" || v.now.Type == ""
}

// sameOrigins reports whether the origin policy is unchanged. It compares digests, so that empty and nil lists are
// equal.
func (v *RuleChange) sameOrigins() bool {
	return Digest(*v.before.Origins) == Digest(*v.now.Origins)
}

// CheckSession returns why the new rules close the session k, or nil if it may stay.
func (v *RuleChange) CheckSession(k *session.Snapshot) *Cause {
	if v == nil {
		return nil
	}
	if v.needsNewCertificate() {
		return &CertificateNeeded
	}
	if f := v.checkOrigin(k.Origin); f != nil || kaazing.IsInHandshake(k) {
		return f
	}
	if f := v.checkUser(k.User); f != nil || v.sameType() {
		return f
	}
	if v.now.Continues && !k.Busy() {
		return nil
	}
	return &ServiceTypeChanged
}

// CheckRequest returns why the new rules reject an HTTP request in flight, or nil. pageOrigin is its Origin header. The
// service type does not matter, since the request finishes with the old service.
func (v *RuleChange) CheckRequest(user, pageOrigin string) *Cause {
	switch {
	case v == nil:
		return nil
	case v.needsNewCertificate():
		return &CertificateNeeded
	case v.checkOrigin(pageOrigin) == &OriginDenied: // Only a certain denial counts: the origin may be allowed for other methods than GET.
		return &OriginDenied
	}
	return v.checkUser(user)
}

func (v *RuleChange) checkOrigin(pageOrigin string) *Cause {
	switch {
	case pageOrigin == "" || v.sameOrigins() || allows(v.now.Origins, pageOrigin):
		return nil
	case v.now.Origins.CoversPage(pageOrigin):
		if !allows(v.before.Origins, pageOrigin) { // The old list lacked the origin too, so this was a same-origin request.
			return nil
		}
		return &OriginsChanged
	case pageOrigin == session.OtherOrigin || !allows(v.before.Origins, pageOrigin): // The origin is unknown, or a balancer has admitted it.
		return &OriginsChanged
	}
	return &OriginDenied
}

func allows(p *origin.Policy, pageOrigin string) bool {
	return origin.Decide(p, &origin.Request{Method: []byte("GET"), Origin: []byte(pageOrigin)}).Verdict == origin.Allow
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
	case HasRoles(now.Roles, v.now.Roles):
		return nil
	case v.realm.Files:
		return &UserDenied
		// Roles that are not in a user file came from a login server. Keep the client unless the route now requires an
		// additional role.
	case slices.Equal(before.Roles, now.Roles) && HasRoles(v.before.Roles, v.now.Roles):
		return nil
	}
	return &LoginChanged
}
