// Package headers decides which header fields a proxy forwards, and writes the fields that it adds.
//
// A [Hop] lists the hop-by-hop fields, and a [Forwarding] writes Forwarded and X-Forwarded-*. Both types have one
// predefined value per kind of proxy, so the differences are easy to compare. A [Selection] chooses and writes the
// client's own fields. [Hosts] removes the forwarded hosts that a service does not accept. An [Edit] sets and removes the
// fields that a service has configured, and adds those for the user, the client IP and the path prefix. [CutToken] takes
// a login token out of a list of subprotocols.
package headers

import (
	"slices"
	"strings"

	"github.com/kzfast/kzfast/internal/httpproto/http1"
)

// An Edit is what a service changes in the fields of each request, or of each response. It is immutable, and a nil
// *Edit changes nothing.
type Edit struct {
	Set    []http1.Field // fields to add, replacing all fields with the same names
	Remove []string
	// User and Roles name the fields for a [Login]; "" for none. The sender's fields with these names are always
	// removed.
	User, Roles string
	// Claims names the fields for the claims of a [Login]. The sender's fields with these names are always removed too.
	Claims []ClaimField
	// ClientIP and Prefix name the fields for a [Source]; "" for none. The sender's fields with these names are always
	// removed.
	ClientIP, Prefix string
}

// A Login holds the header values that describe an authenticated user. The zero value means that no user is logged in.
type Login struct {
	User, Roles string
	Claims      string // see [EncodeClaims]
}

// LoginOf returns the Login for a user, roles and encoded claims. It omits a name or role that a header cannot carry
// unambiguously.
func LoginOf(user string, roles []string, claims string) (l Login) {
	l.Claims = claims
	if isVerbatim(user) {
		l.User = user
	}
	l.Roles = strings.Join(slices.DeleteFunc(slices.Clone(roles), func(role string) bool {
		return !isVerbatim(role) || strings.ContainsAny(role, ",\t")
	}), ",")
	return l
}

// NeedsLogin reports whether e adds fields that depend on the user.
func (e *Edit) NeedsLogin() bool {
	return e != nil && (e.User != "" || e.Roles != "" || e.Claims != nil)
}

// Drops reports whether the sender's field with that name must not be passed on.
func (e *Edit) Drops(name []byte) bool {
	if e == nil {
		return false
	}
	for i := range e.Set {
		if Alike(name, e.Set[i].Name) {
			return true
		}
	}
	for _, removed := range e.Remove {
		if Alike(name, removed) {
			return true
		}
	}
	for i := range e.Claims {
		if Alike(name, e.Claims[i].Name) {
			return true
		}
	}
	return Alike(name, e.User) || Alike(name, e.Roles) || Alike(name, e.ClientIP) || Alike(name, e.Prefix)
}

// Filter removes the fields that e drops. It modifies fields in place.
func (e *Edit) Filter(fields []http1.Field) []http1.Field {
	if e == nil {
		return fields
	}
	return slices.DeleteFunc(fields, func(f http1.Field) bool { return e.Drops(f.Name) })
}

// Added returns the fields that e adds for l. The caller must not modify them.
func (e *Edit) Added(l Login) []http1.Field {
	if e == nil {
		return nil
	}
	fields := slices.Clip(e.Set)
	if e.User != "" && l.User != "" {
		fields = append(fields, http1.Field{Name: []byte(e.User), Value: []byte(l.User)})
	}
	if e.Roles != "" && l.Roles != "" {
		fields = append(fields, http1.Field{Name: []byte(e.Roles), Value: []byte(l.Roles)})
	}
	if l.Claims != "" {
		fields = e.appendClaims(fields, l.Claims)
	}
	return fields
}

// AppendAdded appends the lines of [Edit.Added] to a request head.
func (e *Edit) AppendAdded(dst []byte, l Login) []byte {
	for _, f := range e.Added(l) {
		dst = AppendLine(dst, f.Name, f.Value)
	}
	return dst
}

// Apply returns fields with all the changes of e. It may overwrite fields.
func (e *Edit) Apply(fields []http1.Field, l Login) []http1.Field {
	return append(e.Filter(fields), e.Added(l)...)
}

// isVerbatim reports whether a field can carry value unchanged. Receivers trim white space.
func isVerbatim(value string) bool {
	return value != "" && value == strings.TrimSpace(value) && http1.IsValue(value)
}

// Alike reports whether two field names map to the same variable in CGI and its successors, which ignore case and
// replace every character other than a letter or digit with an underscore.
func Alike[A, B string | []byte](a A, b B) bool {
	if len(a) != len(b) {
		return false
	}
	for i := range len(a) {
		if cgiByte[a[i]] != cgiByte[b[i]] {
			return false
		}
	}
	return true
}

// cgiByte maps each byte of a field name to its form in a CGI variable name. Using a table keeps [Alike] small enough
// to be inlined.
var cgiByte = func() (table [256]byte) {
	for c := range table {
		switch {
		case 'a' <= c && c <= 'z':
			table[c] = byte(c) - 'a' + 'A'
		case 'A' <= c && c <= 'Z', '0' <= c && c <= '9':
			table[c] = byte(c)
		default:
			table[c] = '_'
		}
	}
	return table
}()
