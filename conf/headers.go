package conf

import (
	"regexp"
	"slices"
	"strings"

	"golang.org/x/net/http/httpguts"
)

// HeaderOptions are what a proxy or an http.proxy changes in the headers that it passes on.
type HeaderOptions struct {
	User              string `conf:"kz:user.header"` // "": the back end is not told
	Roles             string `conf:"kz:roles.header"`
	ClientIP          string `conf:"kz:client.ip.header"`
	Prefix            string `conf:"kz:prefix.header"`
	Claims            []ClaimHeader
	Request, Response HeaderChanges
}

// HeaderChanges are the fixed changes for one direction.
type HeaderChanges struct {
	Set    []Header
	Remove []string
}

// A Header is one header line.
type Header struct{ Name, Value string }

const (
	userHeader     = "kz:user.header"
	rolesHeader    = "kz:roles.header"
	clientIPHeader = "kz:client.ip.header"
	prefixHeader   = "kz:prefix.header"
	requestSet     = "kz:request.header.set"
	requestRemove  = "kz:request.header.remove"
	responseSet    = "kz:response.header.set"
	responseRemove = "kz:response.header.remove"
)

var requestBackends = backendsWith("HTTP, gRPC, `ws` and `wss` backends", func(u URI, _ Carrier) bool {
	return u.plainWebSocket() || u.IsGRPC() || slices.Contains(httpSchemes, u.Scheme)
})

var headerRows = append([]Entry{
	row("kz:user.header", Name, "", "Header that [passes the authenticated user](../authentication.md#pass-the-user-to-the-backend) to the backend, such as `Remote-User`. Clients cannot spoof it, even with other case or punctuation").unset("none"),
	row("kz:roles.header", Name, "", "The same for the roles, separated by commas. Roles that contain a comma are omitted").unset("none"),
	row("kz:claim.header", Name, "", "Header that passes a [claim of the user's JWT](jwt.md#claims-as-headers) to the backend, as `Name: claim`. Clients cannot spoof it").times(0, Many),
	row("kz:client.ip.header", Name, "", "Header that [passes the client IP](../reverse-proxy.md#pass-the-client-ip-to-your-framework) to the backend, such as `X-Real-IP`. It replaces the client's in any spelling. `none` disables it").withKeywords(none).unset("none").on(requestBackends).
		sendsHeader("X-Real-IP"),
	row("kz:prefix.header", Name, "", "Header that passes the stripped path prefix to the backend, such as `X-Forwarded-Prefix`. Its value is `/app` for the accept `/app/` and the connect `/`. It replaces the client's header. If nothing is stripped, or the accept's path does not end in the connect path, the client's header is removed and none is sent").withKeywords(none).unset("none").on(requestBackends).
		sendsHeader("X-Forwarded-Prefix"),
	row("kz:forwarded.keep", Name, "", "Headers of private peers to pass on").as(Ignored, "only the proxies in kz:trusted.proxies are believed; list yours there"),
	row("kz:request.header.set", Name, "", "[Header](../reverse-proxy.md#set-and-remove-headers) for each request to the backend, as `Name: value`. It replaces the client's").times(0, Many),
	row("kz:request.header.remove", Name, "", "Headers to remove from requests, separated by commas").times(0, Many),
}, responseRows...)

// framing are headers that say what a request is, and can say nothing else.
var framing = []string{"connection", "content-length", "host", "te", "trailer", "transfer-encoding", "upgrade", "via"}

// checkHeaders completes o with the options that may stand several times.
func (l *loader) checkHeaders(n *node, s *Service, p settings, o *HeaderOptions) {
	l.checkIdentityHeader(n, s, p, userHeader)
	l.checkIdentityHeader(n, s, p, rolesHeader)
	if o.User != "" && strings.EqualFold(o.User, o.Roles) {
		l.errorf(p.pos(rolesHeader), "S-9", "%s: <kz:roles.header> %s is already the header for the user's name; write another, such as Remote-Groups", l.service(n), o.Roles)
	}
	taken := map[string]string{foldHeader(o.User): "the login", foldHeader(o.Roles): "the login"}
	l.checkSourceHeader(n, p, clientIPHeader, "X-Real-IP", "the client IP", taken)
	l.checkSourceHeader(n, p, prefixHeader, "X-Forwarded-Prefix", "the prefix", taken)
	o.Claims = l.claimHeaders(n, s, taken)
	o.Request = l.headerChanges(n, requestSet, requestRemove, taken)
	o.Response = l.headerChanges(n, responseSet, responseRemove, nil)
	l.checkForwardAuthHeaders(n, s, o)
}

// checkSourceHeader looks at a header that tells a backend where a request comes from, and adds it to taken, which says
// what each header carries, by its folded name.
func (l *loader) checkSourceHeader(n *node, p settings, tag, example, carries string, taken map[string]string) {
	switch name := p.text(tag); {
	case name == "" || name == none:
	case !httpguts.ValidHeaderFieldName(name) || variableForm.MatchString(name):
		l.errorf(p.pos(tag), "E-4", "%s: <%s> %q is not a header name; write the name alone, such as %s", l.service(n), tag, shown(name), example)
	case slices.Contains(switchWords, strings.ToLower(name)):
		l.errorf(p.pos(tag), "E-4", "%s: <%s> takes a header name, not %s; write one such as %s, or none", l.service(n), tag, name, example)
	case l.checkHeaderName(n, p.node(tag), name, taken):
		taken[foldHeader(name)] = carries
	}
}

// switchWords are valid header names, but whoever writes one has taken the option for a switch.
var switchWords = []string{"on", "off", "enabled", "disabled", "true", "false", "yes", "no", "none"}

// checkIdentityHeader looks at a header that tells a back end something of the user.
func (l *loader) checkIdentityHeader(n *node, s *Service, p settings, tag string) {
	switch name := p.text(tag); {
	case name == "":
	case !httpguts.ValidHeaderFieldName(name) || slices.Contains(framing, strings.ToLower(name)) || isHandshakeHeader(name):
		l.errorf(p.pos(tag), "S-9", "%s: <%s> %q is not a usable header name; write one such as Remote-User", l.service(n), tag, shown(name))
	case !s.Protected && (tag == rolesHeader || !s.ForwardAuth.IsOn()):
		l.warnf(p.pos(tag), "KZ-10", "%s: <%s> %s is never sent, nobody logs in; add a <realm-name>", l.service(n), tag, name)
	}
}

func isHandshakeHeader(name string) bool {
	return strings.HasPrefix(foldHeader(name), "sec-websocket-")
}

// variableForm matches a value that is a variable of nginx or a placeholder of Caddy.
var variableForm = regexp.MustCompile(`^(\$[a-z_]+|\{[a-z][\w.-]*\})$`)

// headerChanges reads the options of one direction. Messages never quote a header's value, which may be a secret.
func (l *loader) headerChanges(n *node, setTag, removeTag string, taken map[string]string) (changes HeaderChanges) {
	for _, c := range n.one("properties").all(setTag) {
		if h, ok := l.headerLine(n, c, "X-Frame-Options: DENY"); ok && l.checkHeaderName(n, c, h.Name, taken) {
			l.warnOfVariable(n, c, h)
			changes.Set = append(changes.Set, h)
		}
	}
	for _, c := range n.one("properties").all(removeTag) {
		for _, name := range strings.Fields(strings.ReplaceAll(c.text, ",", " ")) {
			if !httpguts.ValidHeaderFieldName(name) || strings.Contains(name, "*") {
				l.errorf(c.pos, "E-4", "%s: %q in <%s> is not a header name; write whole names without values, such as Server, X-Powered-By", l.service(n), shown(name), removeTag)
				break
			}
			if l.checkHeaderName(n, c, name, taken) {
				changes.Remove = append(changes.Remove, name)
			}
		}
	}
	return changes
}

// headerLine reads the option c, whose value is a header line like example.
func (l *loader) headerLine(n, c *node, example string) (h Header, ok bool) {
	name, value, hasColon := strings.Cut(c.text, ":")
	h = Header{strings.TrimSpace(name), strings.TrimSpace(value)}
	ok = hasColon && httpguts.ValidHeaderFieldName(h.Name) && httpguts.ValidHeaderFieldValue(h.Value)
	if !ok && !c.bad {
		l.errorf(c.pos, "E-4", "%s: <%s> is not a header line; write a name, a colon and a value on one line, such as %s", l.service(n), c.tag(), example)
	}
	return h, ok && !c.bad
}

func (l *loader) warnOfVariable(n, c *node, h Header) {
	if variableForm.MatchString(h.Value) {
		l.warnf(c.pos, "KZ-16", "%s: <%s> sends %s literally, because headers take no variables; write a fixed value, or remove it", l.service(n), c.tag(), shown(h.Value))
	}
}

const protocolHeaderFault = "which the protocol depends on and kzfast handles itself; remove it"

// isProtocolHeader reports whether HTTP, the WebSocket handshake or one of our extensions depends on a header.
func isProtocolHeader(name string) bool {
	low := foldHeader(name)
	return slices.Contains(framing, low) || isHandshakeHeader(name) || strings.HasPrefix(low, "kz-") || slices.Contains([]string{"date", "expect", "keep-alive"}, low)
}

// checkHeaderName reports whether the option c may change a header.
func (l *loader) checkHeaderName(n, c *node, name string, taken map[string]string) bool {
	var why string
	switch low := foldHeader(name); {
	case taken[low] != "":
		why = "which carries " + taken[low] + " and is never taken from a client; remove it"
	case low == "host":
		why = "which kzfast writes; use <kz:connect.host>, or name the host in <connect>"
	case low == "via":
		why = "which kzfast writes; use <kz:connect.via>"
	case isProtocolHeader(name):
		why = protocolHeaderFault
	default:
		return true
	}
	l.errorf(c.pos, "KZ-16", "%s: <%s> cannot change %s, %s", l.service(n), c.tag(), name, why)
	return false
}

var punctuation = regexp.MustCompile(`[^a-z0-9]`)

// foldHeader returns the one spelling of all header names that an option applies to.
func foldHeader(name string) string { return punctuation.ReplaceAllString(strings.ToLower(name), "-") }

// checkHandshakeHeaders finds back ends of a proxy that cannot get the request headers, or might not be the only ones
// to.
func (l *loader) checkHandshakeHeaders(n *node, s *Service, p settings) {
	other := slices.IndexFunc(s.Connects, func(u URI) bool { return !u.plainWebSocket() })
	for _, tag := range []string{userHeader, rolesHeader, claimHeader, requestSet, requestRemove} {
		switch {
		case !p.has(tag):
		case other >= 0:
			l.errorf(p.pos(tag), "KZ-16", "%s: <%s> needs ws or wss backends, found %s; use the type http.proxy for HTTP, or <kz:proxy.protocol> to name the user over TCP", l.service(n), tag, s.Connects[other])
		case s.ConnectOptions.MaximumRedirects > 0 && !s.ConnectOptions.ClientRequest:
			l.errorf(p.pos(tag), "KZ-16", "%s: <%s> cannot be used with <http.maximum.redirects>, which could send the headers to another host; set that to 0", l.service(n), tag)
		}
	}
	if i := slices.IndexFunc(s.Accepts, func(a *Accept) bool { return slices.Contains(httpSchemes, a.URI.Scheme) }); i >= 0 {
		for _, tag := range []string{responseSet, responseRemove} {
			if p.has(tag) {
				l.warnf(p.pos(tag), "KZ-16", "%s: <%s> has no effect on plain requests to %s; use the type http.proxy", l.service(n), tag, s.Accepts[i].URI)
			}
		}
	}
}

// setsSecretHeader reports whether c gives a request a header that is named like a credential.
func setsSecretHeader(c *node) bool {
	name, _, _ := strings.Cut(c.text, ":")
	return (c.tag() == requestSet || c.tag() == probeHeader) && (secretName.MatchString(name) || credentialHeader.MatchString(name))
}

var credentialHeader = regexp.MustCompile(`(?i)auth|cookie|key`)
