package api

import (
	"fmt"
	"net/http"
	"net/url"
	"time"
)

// A Role is what an operator may do.
type Role string

// The roles.
const (
	Viewer        Role = "viewer"        // reads everything
	Administrator Role = "administrator" // changes everything too
)

// Covers reports whether a role includes another one.
func (r Role) Covers(needed Role) bool {
	return needed == "" || r == Administrator || r == needed
}

// Known reports whether there is such a role.
func (r Role) Known() bool { return r == Viewer || r == Administrator }

// An Operator is who asks.
type Operator struct {
	Name string `json:"name"`
	Role Role   `json:"role"`
	Via  string `json:"via"`  // socket, login, token, member, snmp
	From string `json:"from"` // address
}

// String names the operator for a log.
func (o Operator) String() string {
	if o.From == "" {
		return o.Name
	}
	return fmt.Sprintf("%s (%s)", o.Name, o.From)
}

// ViaMember is how an operator comes whose request another member passes on.
const ViaMember = "member"

// Introduce tells another member who asks.
func (o Operator) Introduce(h http.Header) {
	if o.Role == "" { // nobody does: the member wants to know
		o.Role = Viewer
	}
	h.Set("Kz-Operator", url.PathEscape(o.Name))
	h.Set("Kz-Role", string(o.Role))
	h.Set("Kz-From", url.PathEscape(o.From))
}

// Introduced is the operator whom another member has named by Introduce.
func Introduced(h http.Header) Operator {
	name, _ := url.PathUnescape(h.Get("Kz-Operator"))
	from, _ := url.PathUnescape(h.Get("Kz-From"))
	return Operator{Name: name, Role: Role(h.Get("Kz-Role")), Via: ViaMember, From: from}
}

// An Invitation opens the Command Center in a browser of the gateway's machine, once and
// within a minute.
type Invitation struct {
	URL   string    `json:"url"`
	Until time.Time `json:"until"`
}
