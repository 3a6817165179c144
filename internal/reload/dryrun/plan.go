package dryrun

import (
	"fmt"
	"net/netip"
	"slices"

	"github.com/kzfast/kzfast/conf"
	"github.com/kzfast/kzfast/internal/certs"
	"github.com/kzfast/kzfast/internal/listeners/accept"
	"github.com/kzfast/kzfast/internal/members"
	"github.com/kzfast/kzfast/internal/operators/process"
	"github.com/kzfast/kzfast/internal/reload/catalog"
	"github.com/kzfast/kzfast/internal/reload/formats"
	wire "github.com/kzfast/kzfast/internal/reload/snapshot/gateway"
	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/setup/check"
	"github.com/kzfast/kzfast/internal/tunnels"
)

// A Generation names the parts of a gateway that a dry run reads.
type Generation struct {
	Config       *conf.Config
	Release      string
	Services     *catalog.Catalog
	Listeners    *accept.Listeners
	Workers      []*session.Worker // Workers is nil until the generation runs.
	Tunnels      *tunnels.Tunnels
	Certificates *certs.Store
	ClusterPort  members.Port
}

// An Outlook is what a gateway that has been built would do if it started. The new process of a
// process describes it to the present one, which may be of another release: fields may be added,
// and none changes its meaning.
type Plan struct {
	Release   string
	Config    conf.Files // what was read
	Faults    string     // what 'kzfast check' says, if that is why there is no gateway
	Services  []ServicePlan
	Realms    map[string]*wire.Realm
	Addresses []string          // where it would listen
	Invalid   map[string]string // why clients would refuse its certificate, by host
	Meetings  []tunnels.Plan
	Blocked   []accept.Blocked // addresses that it could not open, those of the present process included
	Cluster   []accept.Blocked // likewise for the cluster port, which older releases would not recognize as their own
	Reads     byte             // the highest version of [formats.State] that its program reads; 0 means 1

	KnowsDefaults bool // its program reads kz:defaults, which 1.3.0 and earlier ignore
}

// A ServicePlan is a service of an [Outlook].
type ServicePlan struct {
	Name, Type string
	Accepts    []string      // where it continues conversations
	Rules      []*wire.Rules // of each
	Continues  bool          // it can

	Allow, Deny []netip.Prefix // networks of its clients
}

// Outlook describes g, which has not been started.
func (g *Generation) Plan() *Plan {
	o := &Plan{Release: g.Release, Config: g.Config.Files(), Realms: catalog.RealmsOf(g.Config), Reads: formats.State.Reads}
	for _, s := range g.Services.All() {
		about := ServicePlan{Name: s.Config.Name, Type: s.Config.Type}
		about.Allow, about.Deny = s.Config.AcceptOptions.Clients.Allow, s.Config.AcceptOptions.Clients.Deny
		_, about.Continues = s.Handler.(session.Continuer)
		for _, r := range s.Routes {
			about.Accepts, about.Rules = append(about.Accepts, r.Accept), append(about.Rules, g.Services.RulesOf(r))
		}
		o.Services = append(o.Services, about)
	}
	o.Addresses, o.Meetings = g.Listeners.Planned(), g.Tunnels.Plan()
	o.Invalid = make(map[string]string)
	for _, a := range check.TLSAccepts(g.Config) {
		if err := g.Certificates.Fault(a.URI.Host); err != nil && g.Certificates.Covers(a.URI.Host) {
			o.Invalid[a.URI.Host] = err.Error()
		}
	}
	return o
}

// An plannedAccept is one accept of a service.
type plannedAccept struct {
	service *ServicePlan
	index   int
}

// successors returns what would go on with the conversations of an accept, by service name and accept URI. The name ""
// stands for any other service.
func (o *Plan) successors() map[[2]string]plannedAccept {
	next := make(map[[2]string]plannedAccept)
	for i := range o.Services {
		s := &o.Services[i]
		for j, uri := range slices.Backward(s.Accepts) {
			next[[2]string{s.Name, uri}], next[[2]string{"", uri}] = plannedAccept{s, j}, plannedAccept{s, j}
		}
	}
	return next
}

func (o *Plan) names() map[string]bool {
	names := make(map[string]bool)
	for _, s := range o.Services {
		names[s.Name] = true
	}
	return names
}

// SnapshotVersion is the highest version of the snapshot that both programs know.
func (o *Plan) SnapshotVersion() byte {
	return max(formats.State.Writes, min(o.Reads, formats.State.Reads))
}

// Warnings returns what an upgrade to o would survive, but the next start of its program would not.
func (o *Plan) Warnings() []string {
	i := slices.IndexFunc(o.Blocked, accept.Blocked.IsDenied)
	if i < 0 {
		return nil
	}
	program, _ := process.Program() // the rehearsal has needed it too
	return []string{fmt.Sprintf("the new binary inherits port %d, but could not open it at its next start; %s", o.Blocked[i].Port, process.CapabilityRemedy(program))}
}
