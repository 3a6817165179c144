package gateway

import (
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"maps"
	"slices"

	"github.com/kzfast/kzfast/conf"
	"github.com/kzfast/kzfast/internal/front"
	"github.com/kzfast/kzfast/internal/httpproto/origin"
	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/session/websocket"
	"github.com/kzfast/kzfast/wsproto"
)

// keptRules say who may use a route. After a reload its clients are held against the new ones
// if they are others.
type keptRules struct {
	Origins     *origin.Policy
	Realm       string   // in which clients have to log in; "" for none
	Roles       []string // that they need
	AuthServer  string   // digest of the URL in kz:forward.auth; "" for none
	Certificate bool     // without one there is no connection
	Type        string   // of the service; "" from a release that does not say
	Continues   bool     // the service goes on with conversations of the old process
}

// A keptRealm says which logins are good.
type keptRealm struct {
	Logins string // digest of what decides about them, without the users of files
	Users  map[string]keptUser
	Files  bool // all users are in files

	comparedTo *keptRealm // by equal
	same       bool
}

// A keptUser stands in a user file.
type keptUser struct {
	Password string   // digest
	Roles    []string // with his name if that may stand for him
}

func (l *services) rulesOf(r *front.Route) *keptRules {
	c := l.traffic.ServiceOf[&r.Route]
	k := &keptRules{Origins: r.Origins, Type: c.Type, AuthServer: authServerOf(c)}
	_, k.Continues = l.byConf[c].ws.(session.Continuer)
	if c.Type == "amqp.proxy" { // which is a proxy with a subprotocol
		k.Type = "proxy"
	}
	if c.Protected {
		k.Realm, k.Roles = c.Realm.Name, c.RequireRoles
	}
	if c.AcceptOptions.TLS.RequiresCertificate() {
		k.Certificate = slices.ContainsFunc(c.Accepts, func(a *conf.Accept) bool { return a.TLS && a.URI.String() == r.Accept })
	}
	return k
}

// authServerOf returns [keptRules].AuthServer. The URL may have a secret in its query.
func authServerOf(c *conf.Service) string {
	if !c.ForwardAuth.IsOn() {
		return ""
	}
	return digest(c.ForwardAuth.Server.String())
}

func realmsOf(c *conf.Config) map[string]*keptRealm {
	all := make(map[string]*keptRealm)
	for _, r := range c.Realms {
		k := &keptRealm{Users: make(map[string]keptUser), Files: true}
		logins := []any{r.Scheme}
		for _, m := range r.Modules {
			logins = append(logins, m.Type, m.Success)
			if m.Type != "file" {
				logins, k.Files = append(logins, m.Options), false // fmt sorts the keys
			} else if m.Users != nil {
				for name, u := range m.Users.ByName {
					before := k.Users[name]
					roles := slices.Clone(before.Roles)
					if m.Users.Stands(name) {
						roles = append(roles, name)
					}
					k.Users[name] = keptUser{digest(before.Password, u.Password), append(roles, u.Roles...)}
				}
			}
		}
		k.Logins = digest(logins...)
		all[r.Name] = k
	}
	return all
}

func digest(what ...any) string {
	sum := sha256.Sum256(fmt.Appendf(nil, "%q", what))
	return hex.EncodeToString(sum[:16])
}

// A review finds the clients of a route who may not stay, now that its rules are others.
type review struct {
	before, now *keptRules
	was, realm  *keptRealm // in which clients had to log in, and have to now
}

// newReview returns nil when nothing has changed for the clients of a route.
func newReview(before, now *keptRules, realms, realmsNow map[string]*keptRealm) *review {
	if before == nil || now == nil { // another release does not say
		return nil
	}
	v := &review{before, now, realms[before.Realm], realmsNow[now.Realm]}
	same := now.Realm == "" || v.was.equal(v.realm) && hasAll(before.Roles, now.Roles)
	if same && !v.hasNewAuthServer() && v.sameOrigins() && (before.Certificate || !now.Certificate) && v.sameType() {
		return nil
	}
	return v
}

// equal compares the users once: many services may have the same two realms.
func (k *keptRealm) equal(o *keptRealm) bool {
	if k == nil || o == nil {
		return false
	}
	if k.comparedTo != o {
		k.comparedTo = o
		k.same = k.Logins == o.Logins && maps.EqualFunc(k.Users, o.Users, func(a, b keptUser) bool {
			return a.Password == b.Password && slices.Equal(a.Roles, b.Roles)
		})
	}
	return k.same
}

// hasNewAuthServer reports whether clients need the consent of a server that has not been asked about them.
func (v *review) hasNewAuthServer() bool {
	return v.now.AuthServer != "" && v.now.AuthServer != v.before.AuthServer
}

// sameType also holds when it is not known.
func (v *review) sameType() bool {
	return v.before.Type == v.now.Type || v.before.Type == "" || v.now.Type == ""
}

// sameOrigins compares texts, in which an empty list is like none.
func (v *review) sameOrigins() bool {
	return digest(*v.before.Origins) == digest(*v.now.Origins)
}

// hasAll reports whether all of need are in have.
func hasAll(have, need []string) bool {
	return !slices.ContainsFunc(need, func(role string) bool { return !slices.Contains(have, role) })
}

// A closeCause is why a client may not stay. One who is certainly not admitted any more is told
// so; others, about whom only a new handshake can tell, are told to come back.
type closeCause struct {
	code   wsproto.Code
	reason string
}

var (
	originWithdrawn      = closeCause{wsproto.CodePolicyViolation, "origin not allowed any more"}
	userWithdrawn        = closeCause{wsproto.CodePolicyViolation, "user not admitted any more"}
	addressDenied        = closeCause{wsproto.CodePolicyViolation, "address not allowed any more"}
	certificateWithdrawn = closeCause{wsproto.CodePolicyViolation, "certificate not trusted any more"}
	originUnsure         = closeCause{wsproto.CodeServiceRestart, "allowed origins have changed"}
	loginNeeded          = closeCause{wsproto.CodeServiceRestart, "login needed"}
	loginChanged         = closeCause{wsproto.CodeServiceRestart, "logins have changed"}
	certificateAsks      = closeCause{wsproto.CodeServiceRestart, "certificate needed"}
	otherType            = closeCause{wsproto.CodeServiceRestart, "service has another type"}
	notContinued         = closeCause{wsproto.CodeServiceRestart, "service could not go on"} // known only when it has tried
	serviceGone          = closeCause{wsproto.CodeGoingAway, serviceRemoved}
)

var closeCauses = []*closeCause{&originWithdrawn, &userWithdrawn, &originUnsure, &loginNeeded, &loginChanged, &certificateAsks, &otherType}

// of returns nil for a client who may stay.
func (v *review) of(k *session.Kept) *closeCause {
	if v == nil {
		return nil
	}
	if v.now.Certificate && !v.before.Certificate {
		return &certificateAsks
	}
	if f := v.ofOrigin(k.Origin); f != nil || shakes(k) {
		return f
	}
	if f := v.ofUser(k.User); f != nil || v.sameType() || v.now.Continues && !k.Busy() {
		return f
	}
	return &otherType
}

// ofRequest is of for an HTTP request in flight, which needs nothing of the new service.
func (v *review) ofRequest(user, page string) *closeCause {
	switch {
	case v == nil:
		return nil
	case v.now.Certificate && !v.before.Certificate:
		return &certificateAsks
	case v.ofOrigin(page) == &originWithdrawn: // a page that is only allowed other methods than GET is "unsure"
		return &originWithdrawn
	}
	return v.ofUser(user)
}

// isAboutAccess reports whether the client is closed because the rules of admission have changed.
func (f *closeCause) isAboutAccess() bool {
	return f != &serviceGone && f != &otherType && f != &notContinued
}

// shakes reports whether a client is still in the vendor's inner handshake, in which it is asked
// for its login.
func shakes(k *session.Kept) bool {
	ws, ok := k.What.(*websocket.KeptWebSocket)
	if ok {
		_, ok = ws.Receiver.(*front.KeptInner)
	}
	return ok
}

func (v *review) ofOrigin(page string) *closeCause {
	switch {
	case page == "" || v.sameOrigins() || allows(v.now.Origins, page):
		return nil
	case v.now.Origins.CoversPage(page):
		if !allows(v.before.Origins, page) { // so it has connected to its own host
			return nil
		}
		return &originUnsure
	case page == session.OtherOrigin || !allows(v.before.Origins, page): // a balancer has let it in
		return &originUnsure
	}
	return &originWithdrawn
}

func allows(p *origin.Policy, page string) bool {
	return origin.Decide(p, &origin.Request{Method: []byte("GET"), Origin: []byte(page)}).Verdict == origin.Allow
}

func (v *review) ofUser(name string) *closeCause {
	switch {
	case v.hasNewAuthServer():
		return &loginNeeded
	case v.now.Realm == "":
		return nil
	case name == "" || v.was == nil || v.realm == nil:
		return &loginNeeded
	case v.was.Logins != v.realm.Logins:
		return &loginChanged
	}
	before, known := v.was.Users[name]
	now, still := v.realm.Users[name]
	switch {
	case known && !still && v.realm.Files:
		return &userWithdrawn
	case known != still || before.Password != now.Password:
		return &loginChanged
	case hasAll(now.Roles, v.now.Roles):
		return nil
	case v.realm.Files:
		return &userWithdrawn
	case slices.Equal(before.Roles, now.Roles) && hasAll(v.before.Roles, v.now.Roles): // others come from a server
		return nil
	}
	return &loginChanged
}

// A parting is the service of conversations that end with a reload.
type parting struct {
	closeCause
	from session.Service // nil if it is gone too
}

// Open implements [session.Service], for those whose handshake has ended meanwhile.
func (p parting) Open(ch session.Channel, _ *session.Request) session.Receiver {
	ch.Close(p.code, p.reason)
	return nil
}

// Continue implements [session.Continuer]: the service says goodbye to a back end.
func (p parting) Continue(ch session.Channel, kept any, pass session.Passage) (recv session.Receiver) {
	if s, ok := p.from.(session.Continuer); ok {
		recv = s.Continue(ch, kept, pass)
	}
	if p.from != nil {
		session.Because(ch, session.ByLogin)
		if recv != nil {
			session.DropHeld(recv)
		}
	}
	ch.Close(p.code, p.reason)
	return recv
}
