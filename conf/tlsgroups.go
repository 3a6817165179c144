package conf

import (
	"crypto/tls"
	"slices"
	"strings"
	"unicode"
)

// A tlsGroup is a group of the TLS key exchange.
type tlsGroup struct {
	id     tls.CurveID
	names  []string // OpenSSL's; messages use the first
	hybrid bool     // includes ML-KEM, which needs TLS 1.3
}

// tlsGroups are the groups that Go's clients offer by default, so that members can always relay to each other's accepts.
var tlsGroups = []tlsGroup{
	{tls.X25519MLKEM768, []string{"X25519MLKEM768"}, true},
	{tls.SecP256r1MLKEM768, []string{"SecP256r1MLKEM768"}, true},
	{tls.SecP384r1MLKEM1024, []string{"SecP384r1MLKEM1024"}, true},
	{tls.X25519, []string{"X25519"}, false},
	{tls.CurveP256, []string{"P-256", "prime256v1", "secp256r1"}, false},
	{tls.CurveP384, []string{"P-384", "secp384r1"}, false},
	{tls.CurveP521, []string{"P-521", "secp521r1"}, false},
}

var tlsGroupList = &syntax{forms: tlsGroupForms(), parse: parseTLSGroups}

func tlsGroupForms() string {
	var all []string
	for _, g := range tlsGroups {
		text := g.names[0]
		if len(g.names) > 1 {
			text += " (" + strings.Join(g.names[1:], ", ") + ")"
		}
		all = append(all, text)
	}
	return "write auto, or one or more of: " + strings.Join(all, ", ")
}

// parseTLSGroups returns a sorted []tls.CurveID, since Go ignores the order. The list is nil for "auto".
func parseTLSGroups(text string) (value any, ok bool) {
	var ids []tls.CurveID
	if strings.EqualFold(text, "auto") {
		return ids, true
	}
	for name := range strings.FieldsFuncSeq(text, func(r rune) bool { return r == ',' || r == ':' || unicode.IsSpace(r) }) {
		isName := func(known string) bool { return strings.EqualFold(known, name) }
		i := slices.IndexFunc(tlsGroups, func(g tlsGroup) bool { return slices.ContainsFunc(g.names, isName) })
		if i < 0 {
			return nil, false
		}
		ids = append(ids, tlsGroups[i].id)
	}
	slices.Sort(ids)
	return slices.Compact(ids), len(ids) > 0
}

// groupNames formats the groups of o for messages.
func (o TLSOptions) groupNames() string {
	var names []string
	for _, g := range tlsGroups {
		if slices.Contains(o.Groups, g.id) {
			names = append(names, g.names[0])
		}
	}
	return strings.Join(names, ",")
}

// checkTLSGroups reports groups with which none of the versions of o can complete a handshake.
func (l *loader) checkTLSGroups(n *node, s settings, tag string, o TLSOptions) {
	suitsTLS12 := func(g tlsGroup) bool { return !g.hybrid && slices.Contains(o.Groups, g.id) }
	if o.Groups != nil && o.Protocols != nil && !slices.Contains(o.Protocols, "TLSv1.3") && !slices.ContainsFunc(tlsGroups, suitsTLS12) {
		l.errorf(s.pos(tag), "E-4", "%s: <%s> has only groups that need TLSv1.3, which is not among the protocols; add X25519, or allow TLSv1.3", l.service(n), tag)
	}
}
