package auth

import (
	"regexp"
	"strings"

	"github.com/go-ldap/ldap/v3"
)

// Directories take "JOE" and "joe" for one user, and the client may say either. All that compares
// names after the login, and whoever reads them, gets the one that the directory has.

// nameAttributes finds the attributes of a filter that the client's name is compared with.
var nameAttributes = regexp.MustCompile(`([A-Za-z][A-Za-z0-9;-]*)=\{USERNAME\}\)`)

// named lists the attributes that have the user's name.
func (m *LDAP) named() (attributes []string) {
	for _, found := range nameAttributes.FindAllStringSubmatch(m.Filter, -1) {
		attributes = append(attributes, found[1])
	}
	return attributes
}

// spelled is the user's name as the directory has it. It is not known when the directory does
// not say: then it is what the client typed.
func (m *LDAP) spelled(conn *ldap.Conn, entry *ldap.Entry, typed string) (name string, known bool) {
	var names []string
	for _, attribute := range m.named() {
		names = append(names, entry.GetEqualFoldAttributeValues(attribute)...)
	}
	if len(names) == 0 && m.Identity != "" { // the client has bound to the connection
		if who, err := conn.WhoAmI(nil); err == nil {
			names = namesIn(who.AuthzID)
		}
	}
	for _, same := range []func(a, b string) bool{strings.EqualFold, func(a, b string) bool { return folded(a) == folded(b) }} {
		for _, name := range names {
			if same(name, typed) {
				return name, true
			}
		}
	}
	return typed, false
}

// namesIn lists the names in an authzId (RFC 4513 §5.2.1.8): of dn:uid=joe,dc=example or u:CORP\joe.
func namesIn(id string) (names []string) {
	if user, ok := strings.CutPrefix(id, "u:"); ok {
		_, short, _ := strings.Cut(user, `\`)
		return []string{user, short}
	}
	dn, err := ldap.ParseDN(strings.TrimPrefix(id, "dn:"))
	if err != nil || len(dn.RDNs) == 0 {
		return nil
	}
	for _, a := range dn.RDNs[0].Attributes {
		names = append(names, a.Value)
	}
	return names
}
