package headers

import (
	"slices"

	"github.com/kzfast/kzfast/internal/httpproto/http1"
)

// Rules are what a service does with the request headers that its backend may trust. They are immutable, and the zero
// value changes nothing.
type Rules struct {
	Edit              *Edit
	FiltersForwarding bool        // the client's Forwarded and X-Forwarded-* are not forwarded unchanged
	Injected          *Forwarding // the forwarding fields written in their place, or nil
	UserFields        []string    // the fields that name the user or carry its claims, set by Edit or by an authentication server
	// BehindGateway is set if every request comes through a tunnel or a pipe from a service that has read it. That
	// service's forwarding headers are trusted.
	BehindGateway bool
	// Foreign removes the client's fields in which other services name the user to the same backend. Unlike Edit, it
	// leaves the values of owners alone.
	Foreign *Edit
}

// An Owner is a service whose header rules also apply to a request that another service forwards.
type Owner struct {
	Rules
	Login Login // the user who is logged in at the owner service
	// SharesBackend says that both services lead to one backend. No other backend gets the owner's fixed values, which
	// may be secrets.
	SharesBackend bool
}

// ApplyOwners applies the rules of owners to a request, and returns its fields. Later owners override earlier ones. r,
// the rules of the service that forwards the request, overrides all owners. ApplyOwners may overwrite c.Received.
func (r *Rules) ApplyOwners(owners []Owner, c *Client) (fields []http1.Field) {
	var added []http1.Field
	var reserved []string
	for i := range owners {
		o := &owners[i]
		for _, f := range r.addedBy(o, c) {
			added = append(Replace(added, string(f.Name), nil), f)
		}
		reserved = append(reserved, o.Edit.Reserved()...)
	}
	fields = c.Received
	for _, name := range reserved {
		if !r.Edit.Drops([]byte(name)) {
			fields = Replace(fields, name, nil)
		}
	}
	for i := range owners {
		if r.leavesForwardingTo(&owners[i]) {
			fields = slices.DeleteFunc(fields, func(f http1.Field) bool { return owners[i].withholds(f.Name) })
		}
	}
	for _, f := range added {
		fields = append(Replace(fields, string(f.Name), nil), f)
	}
	return fields
}

// NameTwoUsers reports whether r and owners conflict by putting different user names into the same header. user is the
// user who logged in to the service of r.
func (r *Rules) NameTwoUsers(owners []Owner, user string) bool {
	for i := range owners {
		o := &owners[i]
		if r.namesAnother(user, o) || slices.ContainsFunc(owners[:i], func(p Owner) bool { return p.namesAnother(p.Login.User, o) }) {
			return true
		}
	}
	return false
}

func (r *Rules) namesAnother(user string, o *Owner) bool {
	isShared := func(name string) bool {
		return slices.ContainsFunc(o.UserFields, func(other string) bool { return Alike(name, other) })
	}
	return user != "" && o.Login.User != "" && user != o.Login.User && slices.ContainsFunc(r.UserFields, isShared)
}

// addedBy returns the fields that o adds, without those that r writes or removes itself.
func (r *Rules) addedBy(o *Owner, c *Client) []http1.Field {
	fields := slices.Clone(o.Edit.Added(o.Login))
	if o.SharesBackend {
		fields = append(fields, o.Edit.SourceFields(Source{Addr: c.Addr})...)
	} else if o.Edit != nil {
		fields = fields[len(o.Edit.Set):]
	}
	if r.leavesForwardingTo(o) && o.Injected != nil {
		fields = o.Injected.AppendFields(fields, c)
	}
	return r.Edit.Filter(fields)
}

// Filters reports whether r, or an owner with the same backend, filters the forwarding fields of a request.
func (r *Rules) Filters(owners []Owner) bool {
	for i := range owners {
		if r.leavesForwardingTo(&owners[i]) {
			return true
		}
	}
	return r.FiltersForwarding
}

func (r *Rules) leavesForwardingTo(o *Owner) bool {
	return !r.FiltersForwarding && o.FiltersForwarding && o.SharesBackend
}

// withholds reports whether a service that filters forwarding headers removes the client's field with that name.
func (r *Rules) withholds(name []byte) bool {
	return ResemblesForwarding(name) && (r.Injected == nil || !IsForwarding(name) || r.Injected.Replaces(name))
}

// Reserved lists the fields that e drops.
func (e *Edit) Reserved() []string {
	if e == nil {
		return nil
	}
	names := append(slices.Clone(e.Remove), e.User, e.Roles, e.ClientIP, e.Prefix)
	for _, f := range e.Set {
		names = append(names, string(f.Name))
	}
	for _, f := range e.Claims {
		names = append(names, f.Name)
	}
	return slices.DeleteFunc(names, func(name string) bool { return name == "" })
}
