package admin

import (
	"fmt"
	"net/http"
	"slices"
	"strings"

	"github.com/kzfast/kzfast/internal/admin/access"
	"github.com/kzfast/kzfast/internal/admin/api"
)

// A drainScope is what a drain or undrain of a backend applies to.
type drainScope struct {
	typed   string // the operator's input, in canonical form
	target  string // a URI or an address; see [api.IsAddress]
	service string // "" for all services

	hasDeadline bool

	self     bool                // this member uses the target
	members  []api.Member        // the other members that use it, or that have not responded
	unplaced []string            // the members that may use a host-local target, and are left out because their host is unknown
	urisAt   map[string][]string // by member, the URIs under which the other members list it

	reached, others []api.Use // see [api.FindUses]; their states are those before the change
	known           []string  // all backends, for the error about an unknown one
}

// drainTarget returns the address in uri, the canonical form of typed, unless uri has a path. A lone slash is no path:
// it is how services list a backend at the root, and whoever drains that wants the server free. With a service, a typed
// slash does count, so that the root can be told from another path of the same server.
func drainTarget(uri, typed, service string) string {
	address, path := api.SplitURI(uri)
	namesRoot := service != "" && strings.HasSuffix(strings.TrimSpace(typed), "/")
	if api.IsAddress(address) && (path == "" || path == "/" && !namesRoot) {
		return address
	}
	return uri
}

// scopeOf finds the members and services that use the backend that an operator has typed. If service is not empty, only
// that service counts. With orGone, this member is also included for a drained address that is no longer in DNS.
func (s steering) scopeOf(r *http.Request, typed, service string, orGone bool) (*drainScope, error) {
	self, members, err := s.scope(r, "all")
	if err != nil {
		return nil, err
	}
	c := &drainScope{typed: s.o.Steering.BackEnd(typed), service: service, urisAt: make(map[string][]string)}
	c.target = drainTarget(c.typed, typed, service)
	if r.URL.Query().Get("member") == "" && isHostLocal(c.target) {
		var unplaced []api.Member
		if self, members, unplaced, err = s.onOneHost(r, members); err != nil {
			return nil, err
		}
		for _, a := range s.askServices(r, unplaced) {
			if uses, _ := api.FindUses(a.value.Items, c.target, service); len(uses) > 0 || a.err != nil {
				c.unplaced = append(c.unplaced, a.member)
			}
		}
	}
	drains := s.o.Steering.SharedDrains()
	c.self = self && (len(c.add(s.o.Services.Services())) > 0 || orGone && drains != nil && drains.WasDrained(c.target))
	if self && !c.self && drains != nil {
		drains.Discover(c.target, service)
		c.self = len(c.add(s.o.Services.Services())) > 0
	}
	for i, a := range s.askServices(r, members) {
		c.urisAt[a.member] = c.add(a.value.Items)
		if len(c.urisAt[a.member]) > 0 || a.err != nil { // an unreachable member is included, so that it is reported as missing
			c.members = append(c.members, members[i])
		}
	}
	if len(c.reached) == 0 && !c.self {
		return nil, c.unknownBackend()
	}
	return c, nil
}

func (s steering) askServices(r *http.Request, members []api.Member) []reply[api.List[api.Service]] {
	return ask[api.List[api.Service]](r.Context(), s.others, members, question{method: http.MethodGet, path: pathOf("services")})
}

// add adds the services of one member, and returns the URIs under which they list the target.
func (c *drainScope) add(services []api.Service) (uris []string) {
	reached, others := api.FindUses(services, c.target, c.service)
	c.reached, c.others = append(c.reached, reached...), append(c.others, others...)
	for _, s := range services {
		for _, b := range s.BackEnds {
			for _, a := range b.Rows() {
				c.known = append(c.known, a.URI+" of "+s.Name)
			}
		}
	}
	for _, u := range reached {
		uris = append(uris, u.Row.URI)
	}
	slices.Sort(uris)
	return slices.Compact(uris)
}

// maxKnownBackends is how many backends the error about an unknown one lists.
const maxKnownBackends = 20

func (c *drainScope) unknownBackend() error {
	p := &api.Problem{Status: http.StatusNotFound, Title: "no service has the backend " + c.typed, Detail: "no service has a backend"}
	if c.service != "" {
		p.Title = "service " + c.service + " has no backend " + c.typed
	}
	if len(c.known) > 0 {
		slices.Sort(c.known)
		known := slices.Compact(c.known)
		if more := len(known) - maxKnownBackends; more > 1 {
			known = append(known[:maxKnownBackends], fmt.Sprintf("and %d more; see 'kzfast services --backends'", more))
		}
		p.Detail = "there are " + strings.Join(known, ", ")
	}
	return p
}

// describeBackendChange joins the replies of the members to a drain or an undrain. It names the members and services
// that the change has reached, and the services in which the same server is left in the opposite state.
func (s steering) describeBackendChange(r *http.Request, c *drainScope, replies []reply[api.Done], isDrain bool) (any, error) {
	all, err := s.sum(replies)
	done, ok := all.(api.Done)
	if !ok {
		return nil, err
	}
	done.BackEnd = c.typed
	if api.IsAddress(c.target) {
		done.Address = c.target
		if len(c.reached) > 0 && !slices.ContainsFunc(c.reached, func(u api.Use) bool { return u.Row.URI == c.typed }) {
			done.BackEnd = c.reached[0].Row.URI
		}
	}
	if access.Operator(r.Context()).Via == api.ViaMember { // the member that the operator called sees the whole cluster
		return done, nil
	}
	s.addMembers(&done, c, replies)
	if skipped := s.skipped(r, "all"); len(skipped) > 0 {
		advice := api.RepeatLater
		switch {
		case len(s.o.Keys) > 0 && s.isForCluster(r, c.target) && isAgreed(replies):
			advice = "such a member learns of the change when it has rejoined the cluster"
		case r.URL.Query().Get("member") == "" && isHostLocal(c.target):
			advice += ", if it runs on the same host"
		}
		done.Warnings = append(done.Warnings, api.DescribeSkipped(skipped, advice))
	}
	if done.Text == "" { // a preview at members of an earlier release
		return done, nil
	}
	others := slices.DeleteFunc(c.others, func(u api.Use) bool { return (u.Row.State == "drained") == isDrain })
	done.Services, done.OtherServices = api.ServiceNames(c.reached), api.ServiceNames(others)
	c.addStickyUsers(&done, replies)
	if len(done.Services) > 1 {
		done.Text += ". This applies to " + api.NameServices(c.reached)
	}
	switch {
	case len(others) == 0:
	case isDrain:
		done.Text += ". " + serverOf(others) + " is still used by " + api.NameServices(others)
	default:
		done.Text += ". " + serverOf(others) + " is still drained in " + api.NameServices(others)
	}
	return done, nil
}

// addMembers says in done which members of a cluster the change has reached.
func (s steering) addMembers(done *api.Done, c *drainScope, replies []reply[api.Done]) {
	var reached []string
	for _, a := range replies {
		if succeeded(a) {
			reached = append(reached, a.member)
		}
	}
	if slices.ContainsFunc(s.o.Members.Others(), api.Member.Alive) {
		done.Details = slices.Insert(done.Details, 0, "this concerns "+s.nameMembers(reached))
	}
	if len(c.unplaced) > 0 {
		done.Warnings = append(done.Warnings, "this leaves out "+s.nameMembers(c.unplaced)+", whose host is unknown, and which may use the same server")
	}
}

// stickyUsers returns how many sticky users the drained target keeps in the services of one member, or nil if none of
// them keeps any. Services that share a server mostly share its users too, so the highest count stands for all.
func (c *drainScope) stickyUsers(services []api.Service) (most *int) {
	reached, _ := api.FindUses(services, c.target, c.service)
	for _, u := range reached {
		if p := u.Row.Pinned; p != nil && (most == nil || p.Users > *most) {
			most = &p.Users
		}
	}
	return most
}

// addStickyUsers says in done how many sticky users stay on all members together, if any member keeps them.
func (c *drainScope) addStickyUsers(done *api.Done, replies []reply[api.Done]) {
	var total int
	for _, a := range replies {
		if n := a.value.StickyUsers; n != nil {
			total, done.StickyUsers = total+*n, &total
		}
	}
	if done.StickyUsers == nil {
		return
	}
	until := "; a deadline moves them"
	if c.hasDeadline {
		until = " until shortly before the deadline"
	}
	done.Text += fmt.Sprintf(". Its sticky users (about %d in the last 10 minutes) stay%s", total, until)
}

// serverOf begins a sentence with the addresses under which an operator can drain the uses.
func serverOf(uses []api.Use) string {
	var addresses []string
	for _, u := range uses {
		addresses = append(addresses, api.AddressOf(u.Row.URI))
	}
	slices.Sort(addresses)
	return "The server at " + strings.Join(slices.Compact(addresses), ", ")
}
