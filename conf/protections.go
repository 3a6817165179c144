package conf

import (
	"slices"
	"strings"
)

// Most options that have no effect get a warning. One that restricts access is applied, or it is an error.

// A protection is an option that restricts access, and that applies only to some services.
type protection struct {
	block   *block
	tag     string
	applies scope
	remedy  string
}

const tunnelRemedy = "add <kz:reverse> with the tunnel endpoint, or remove it"

var protections = []protection{
	{acceptBlock, "ssl.verify-client", tlsAccepts, "use a wss, https or ssl accept whose TLS ends at this gateway, or remove it"},
	{acceptBlock, clientCAOption, verifyingClients, "use a wss, https or ssl accept with <ssl.verify-client> required, or remove it"},
	{acceptBlock, "kz:reverse.key", innerGateways, tunnelRemedy},
	{connectBlock, "ssl.verify-client", outerGateways, "move it to <accept-options> to verify clients, or remove it"},
	{connectBlock, "kz:reverse.key", outerGateways, tunnelRemedy},
	{connectBlock, "kz:reverse.from", outerGateways, tunnelRemedy},
	{connectBlock, "kz:connect.fingerprint", fingerprintRow.scopes[0], "connect by https, wss or ssl, or remove it"},
}

// writtenIn returns the element of a service or of service-defaults that imposes r, or nil.
func (r protection) writtenIn(n *node) *node {
	c := settingsOf(r.block, n.one(r.block.name)).node(r.tag)
	if c == nil || c.text == anyGateway || r.tag == "ssl.verify-client" && !strings.EqualFold(c.text, "required") {
		return nil
	}
	return c
}

// checkProtections reports the protections that are written in a service or in service-defaults, and that apply to
// none of the services which that element configures.
func (l *loader) checkProtections(n *node, services ...*Service) {
	services = slices.DeleteFunc(slices.Clone(services), func(s *Service) bool { return s.Tolerated != "" })
	if len(services) == 0 || l.unsure || l.failedIn(n) {
		return
	}
	for _, r := range protections {
		if c := r.writtenIn(n); c != nil && !slices.ContainsFunc(services, r.applies.includes) {
			l.errorf(c.pos, "KZ-10", "%s: <%s> protects nothing: it applies only to %s; %s", l.service(n), c.tag(), strings.ReplaceAll(r.applies.name, "`", ""), r.remedy)
		}
	}
}

// checkOffloadedTLS reports a secure accept that should require client certificates, but never sees a TLS handshake.
// An accept without TLS in its URI is not concerned by ssl.verify-client.
func (l *loader) checkOffloadedTLS(n *node, s *Service) {
	i := slices.IndexFunc(s.Accepts, func(a *Accept) bool { return a.URI.Secure() && !a.TLS })
	if i >= 0 && s.Tolerated == "" && s.AcceptOptions.TLS.RequiresCertificate() {
		l.errorf(l.acceptSettings(n).pos("ssl.verify-client"), "KZ-10", "%s: <ssl.verify-client> requires a certificate, but the TLS of accept %s ends in front of this gateway, so any client would be served; "+
			"end TLS here, or verify certificates where it ends and set <ssl.verify-client> to none in this service", l.service(n), s.Accepts[i].URI)
	}
}

// protectingNames are the names, without a prefix, of the elements that restrict who may use a service.
var protectingNames = []string{
	"realm-name", "authorization-constraint", "auth-constraint", "require-role", "require-valid-user", "cross-site-constraint",
	"ssl.verify-client", "tls.verify-client", "client.ca-file", "client.allow", "client.deny", "forward.auth", "userFilter",
}

// protectionLike returns the one of protectingNames that name is, or is a misspelling of, or else "".
func protectionLike(name string) string {
	i := slices.IndexFunc(protectingNames, func(p string) bool { return isSlip(strings.Join(wordsOf(name), ""), strings.Join(wordsOf(p), "")) })
	if i < 0 {
		return ""
	}
	return protectingNames[i]
}

// checkUnread reports protections that are written where nothing reads them: in attributes, and in the blocks that
// tolerate unknown elements.
func (l *loader) checkUnread(n *node) {
	for _, a := range n.attrs {
		if protectionLike(a.Name.Local) != "" {
			l.errorf(n.pos, "KZ-10", "%sattribute %q of <%s> protects nothing, because attributes are not read; write an element", l.inService(n), shown(a.Name.Local), n.tag())
		}
	}
	if n.name == "login-module" && optionsBlock(n) == otherOptions { // No service may rely on such a module.
		return
	}
	for _, c := range n.children {
		switch {
		case c.bad:
		case c.entry == nil && protectionLike(c.name) != "":
			l.errorf(c.pos, "KZ-10", "%s<%s> protects nothing, because it is not read inside <%s>; check the spelling and the place of %s in the configuration reference", l.inService(c), c.tag(), n.tag(), protectionLike(c.name))
		default:
			l.checkUnread(c)
		}
	}
}
