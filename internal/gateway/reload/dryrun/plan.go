package dryrun

import (
	"fmt"
	"net/netip"
	"slices"

	"github.com/kzfast/kzfast/conf"
	"github.com/kzfast/kzfast/internal/certs"
	"github.com/kzfast/kzfast/internal/gateway/backends/backenddrain"
	"github.com/kzfast/kzfast/internal/gateway/check"
	"github.com/kzfast/kzfast/internal/gateway/listeners/accept"
	"github.com/kzfast/kzfast/internal/gateway/members"
	"github.com/kzfast/kzfast/internal/gateway/operators/process"
	"github.com/kzfast/kzfast/internal/gateway/reload"
	wire "github.com/kzfast/kzfast/internal/gateway/reload/upgrade/gateway"
	"github.com/kzfast/kzfast/internal/gateway/tunnels"
	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/snapshot/formats"
	"github.com/kzfast/kzfast/internal/util/secrets"
)

// A Generation holds the components that were built from one configuration, either the running or the proposed one.
type Generation struct {
	Config       *conf.Config
	Release      string
	Services     *reload.Catalog
	Listeners    *accept.Listeners
	Workers      []*session.Worker // Workers is nil until the generation runs.
	Tunnels      *tunnels.Tunnels
	Certificates *certs.Store
	ClusterPort  members.Port
	Drains       *backenddrain.Drains
}

// A Plan describes what a gateway would serve if it were started. Before an upgrade, the new program sends its plan to
// the running one as JSON. The two may be different releases, so fields may be added but never renamed or changed.
type Plan struct {
	Release   string
	Config    conf.Files // Config has the configuration files that were read.
	Faults    string     // Faults has the output of 'kzfast check' if the configuration is invalid.
	Services  []ServicePlan
	Realms    map[string]*wire.Realm
	Addresses []string          // Addresses lists where the gateway would listen.
	Invalid   map[string]string // Invalid maps a host to the reason why its certificate is invalid.
	Meetings  []tunnels.Plan
	Blocked   []accept.Blocked // Blocked lists the addresses that it could not bind, even if the running process holds them.
	Cluster   []accept.Blocked // Cluster lists the cluster ports that it could not bind.
	Reads     byte             // Reads is the highest snapshot version that the program reads.

	ConfigWarnings []string // ConfigWarnings has the warnings and notes of 'kzfast check'. Release 1.9.0 sends none.

	KnowsDefaults bool // KnowsDefaults is always set. Release 1.9.0 refuses to hand over a file with kz:defaults without it.
}

// A ServicePlan describes one service of a [Plan].
type ServicePlan struct {
	Name, Type string
	Accepts    []string      // Accepts has the accept URI of each route.
	Rules      []*wire.Rules // Rules has the access rules of each route, in the same order.
	Continues  bool          // Continues is set if the service can take over open sessions.
	Backends   []string      // Backends has the URIs of its backends, without secrets. Release 1.9.0 sends none.

	Allow, Deny []netip.Prefix // These are the networks from which clients may and may not connect.
}

// Plan describes the services, addresses and certificates of g, which need not be running.
func (g *Generation) Plan() *Plan {
	o := &Plan{Release: g.Release, Config: g.Config.Files(), Realms: reload.RealmsOf(g.Config), Reads: formats.State.Reads}
	o.ConfigWarnings, o.Services = g.Config.Warnings(), slices.Grow(o.Services, len(g.Services.All()))
	for _, s := range g.Services.All() {
		about := ServicePlan{Name: s.Config.Name, Type: s.Config.Type}
		about.Allow, about.Deny = s.Config.AcceptOptions.Clients.Allow, s.Config.AcceptOptions.Clients.Deny
		_, about.Continues = s.Handler.(session.Continuer)
		for _, r := range s.Routes {
			about.Accepts, about.Rules = append(about.Accepts, r.Accept), append(about.Rules, g.Services.RulesOf(r))
		}
		if s.Config.Site == nil { // The WebSocket service of an http.proxy has no backends of its own.
			for _, u := range s.Config.Connects {
				about.Backends = append(about.Backends, secrets.Hide(u.String()))
			}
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

// A plannedAccept refers to one accept URI of a planned service.
type plannedAccept struct {
	service *ServicePlan
	index   int
}

// successors indexes the planned accepts by service name and accept URI. Each is also listed under the name "", for
// sessions whose URI now belongs to another service.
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

// SnapshotVersion returns the format version in which a binary upgrade saves its state: the highest that both the
// running and the new binary support.
func (o *Plan) SnapshotVersion() byte {
	return max(formats.State.Writes, min(o.Reads, formats.State.Reads))
}

// Warnings returns the problems that would not stop the upgrade, but would make the next restart fail.
func (o *Plan) Warnings() []string {
	i := slices.IndexFunc(o.Blocked, accept.Blocked.IsDenied)
	if i < 0 {
		return nil
	}
	program, _ := process.Program() // This has succeeded before, when the plan was requested.
	return []string{fmt.Sprintf("the new binary inherits port %d, but could not open it at its next start; %s", o.Blocked[i].Port, process.SetcapHint(program))}
}
