package conf

import (
	"slices"
	"strings"
	"time"

	"golang.org/x/net/http/httpguts"

	"github.com/kzfast/kzfast/internal/auth"
)

// A Realm is one security/realm element.
type Realm struct {
	Name           string
	Description    string      // sent as realm="..."
	Scheme         string      // http-challenge-scheme as written, or ""
	Challenge      auth.Scheme // what that means, unless the realm is Unsupported
	Headers        []string
	QueryParams    []string
	Cookies        []string
	Subprotocol    string        `conf:"kz:subprotocol"` // the marker before a token; "" for none
	Mode           string        // challenge
	SessionTimeout time.Duration `conf:"session-timeout"`  // 0: no limit
	UserFailures   int           `conf:"kz:failures.user"` // in a minute; 0: no limit
	ClientFailures int           `conf:"kz:failures.client"`
	Modules        []*LoginModule
	Claims         []string // that the kz:claim.header of its services name, sorted
	Unsupported    string   // not "": why no service may rely on this realm here
	Pos            Pos

	checkedBy []string // the types of login module that can check what Scheme brings
}

// A challenge is what a value of http-challenge-scheme means. One that no module can check is not supported.
type challenge struct {
	scheme  auth.Scheme
	modules string // types of login module, separated by spaces
}

const (
	passwordModules = "file ldap kz:http"
	tokenModules    = "jwt kz:http"
)

var challengeWords = []word[challenge]{
	means("Basic", challenge{auth.Basic, passwordModules}),
	means("Negotiate", challenge{}),
	means("Application Basic", challenge{auth.ApplicationBasic, passwordModules}),
	means("Application Negotiate", challenge{}),
	means("Application Token", challenge{auth.ApplicationToken, tokenModules}),
	means("Bearer", challenge{auth.Bearer, tokenModules}),
}

var realmBlock = blockOf("realm",
	row("name", Name, "", "Unique name, which `realm-name` refers to").times(1, 1),
	row("description", Text, "", "Text sent as `realm=` in challenges"),
	row("user-principal-class", Text, "", "Java class").times(0, Many).as(Ignored, "it names a Java class; users here have a name and roles"),
	holder("authentication", authenticationBlock, "How clients authenticate"),
)

var authenticationBlock = blockOf("authentication",
	oneOf("http-challenge-scheme", "", "Authentication scheme. `Application` schemes are answered by KAAZING Gateway's client libraries, and `Bearer` takes OAuth 2.0 tokens. A service that depends on `Negotiate` is refused", challengeWords...),
	row("http-header", Name, "", "Header that may carry the token if `Authorization` is absent").times(0, Many),
	row("http-query-parameter", Name, "", "Query parameter that may carry the token").times(0, Many),
	row("http-cookie", Name, "", "Cookie that may carry the token").times(0, Many),
	label("authorization-mode", "challenge", "Every value is treated as `challenge`", "challenge", "validate", "recycle"),
	row("authorization-timeout", Interval, "", "A setting of the Enterprise Edition").as(Ignored, "it belongs to the Enterprise Edition; use session-timeout"),
	row("session-timeout", Interval, "0", "Maximum lifetime of a WebSocket (closed with 1000) or streaming response after login. 0 is unlimited"),
	holder("login-modules", modulesBlock, "Chain of login modules, in order"),
	row("kz:subprotocol", Name, "", "WebSocket subprotocol, such as `access_token`, that marks the next one as [the token](../authentication.md#send-a-token-from-a-page)").unset("none"),
	row("kz:failures.user", Integer, "10", "Failed logins per user and minute, after which the response is 429. Clients that have already logged in as that user are counted separately. 0 is unlimited").reading(countUpTo(1<<20)),
	row("kz:failures.client", Integer, "100", "Failed logins per IP address and minute. Raise it if many users share an address. 0 is unlimited").reading(countUpTo(1<<20)),
).fills(Realm{})

func (l *loader) resolveRealm(n *node) *Realm {
	a, r := n.one("authentication"), new(Realm)
	s := settingsOf(authenticationBlock, a)
	s.fill(r)
	r.Name, _ = n.value("name")
	r.Description, _ = n.value("description")
	r.Scheme, r.Challenge = s.text("http-challenge-scheme"), auth.Silent
	if c, ok := s.value("http-challenge-scheme").(challenge); ok {
		r.Challenge, r.checkedBy = c.scheme, strings.Fields(c.modules)
	}
	r.Pos, r.Mode, r.SessionTimeout = n.pos, "challenge", wholeSeconds(r.SessionTimeout)
	r.Headers = texts(a.all("http-header"))
	r.QueryParams = texts(a.all("http-query-parameter"))
	r.Cookies = texts(a.all("http-cookie"))
	if mode := s.text("authorization-mode"); mode != "challenge" {
		l.warnf(s.pos("authorization-mode"), "KZ-5", "<authorization-mode> %s is treated as challenge; remove it", mode)
	}
	l.checkSubprotocol(r, s)
	for _, m := range a.one("login-modules").all("login-module") {
		if lm := l.resolveModule(m); lm != nil {
			r.Modules = append(r.Modules, lm)
		}
	}
	r.Unsupported = unsupported(r)
	return r
}

// checkSubprotocol finds a marker or a scheme that pages cannot use: browsers only offer tokens of RFC 9110 §5.6.2.
func (l *loader) checkSubprotocol(r *Realm, s settings) {
	switch at := s.pos("kz:subprotocol"); {
	case r.Subprotocol == "":
	case !httpguts.ValidHeaderFieldName(r.Subprotocol):
		l.errorf(at, "E-4", "realm %q: <kz:subprotocol> %q is not the name of a subprotocol; write one word such as access_token", shown(r.Name), shown(r.Subprotocol))
	case !slices.Contains(r.checkedBy, "jwt"):
		l.errorf(at, "KZ-16", "realm %q: <kz:subprotocol> carries tokens only; set <http-challenge-scheme> to Bearer, or remove it", shown(r.Name))
	}
}

func texts(nodes []*node) []string {
	var out []string
	for _, n := range nodes {
		if !n.bad {
			out = append(out, n.text)
		}
	}
	return out
}

// unsupported says why a realm cannot protect anything yet; "" when it can.
func unsupported(r *Realm) string {
	if i := slices.IndexFunc(r.Modules, (*LoginModule).java); i >= 0 {
		return "login module " + shown(r.Modules[i].Type) + " is written in Java and cannot be loaded; use one of: " + list(moduleTypes)
	}
	modules := r.checkedBy
	switch {
	case r.Scheme == "" && len(r.Modules) > 0 && !slices.ContainsFunc(r.Modules, func(m *LoginModule) bool { return m.Type != byCertificate }):
		return ""
	case r.Scheme == "":
		return "it has no http-challenge-scheme; use Basic or Application Basic"
	case len(modules) == 0:
		return "challenge scheme " + r.Scheme + " is not supported; use Basic or Application Basic"
	case len(r.Modules) == 0:
		return "it has no login module; add one of type " + modules[0]
	}
	for _, m := range r.Modules {
		if m.Type != byCertificate && !slices.Contains(modules, m.Type) {
			return "login module " + m.Type + " is not supported with challenge scheme " + r.Scheme + "; use one of: " + list(modules)
		}
	}
	return ""
}
