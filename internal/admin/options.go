package admin

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"net"
	"sync"
	"time"

	"github.com/kzfast/kzfast/internal/admin/access"
	"github.com/kzfast/kzfast/internal/admin/api"
	"github.com/kzfast/kzfast/internal/admin/metrics"
	"github.com/kzfast/kzfast/internal/admin/record"
	"github.com/kzfast/kzfast/internal/snapshot/inherit"
	"github.com/kzfast/kzfast/internal/util/panics"
)

// Options is what a [Server] shows and steers. All methods below are safe for any
// goroutine, and answer within a second. Tunnels, Reloads, Levels and Log may be nil: then the member has nothing of it.
type Options struct {
	Members  Members
	Services Services
	Balancer Balancer
	Sessions Sessions
	Tunnels  Tunnels
	Settings Settings
	Steering Steering
	Reloads  Reloads
	Levels   Levels
	Log      Log
	Journal  *record.Journal
	Metrics  []metrics.Source
	Logger   *slog.Logger
	Panics   *panics.Catcher // of the gateway; nil: the server has one of its own

	Condition Condition
	Doctor    Doctor
	Troubles  Troubles
	Users     access.Users // nil: no operator has a password
	Keys      [][]byte     // of the cluster: a login is good on all members; nil: on this one
	TokenFile string       // with the tokens of programs, "" for none
	Hosts     []string     // names by which browsers may call us, in lower case
	Profiles  bool         // administrators get profiles of the process by other ways than its socket

	Listeners *inherit.Listeners // has those that stay open in a reload; nil: none do
	Changes   sync.Locker        // is held for each change; a reload makes it wait. nil: nothing does
	Before    *Kept              // from before a reload; nil: the process has just started
}

// Members is what this member knows of the cluster.
type Members interface {
	// Self is this member with all its figures.
	Self() api.Member
	// Others are the other members that were seen in the last 24 hours, without
	// figures: those are asked for over Dial.
	Others() []api.Member
	// ShowOutcomes sets Success and Avoided of each member.
	ShowOutcomes([]api.Member)
	// Cluster is the cluster's name, "" for a single gateway.
	Cluster() string
	// Dial connects to the admin surface of another member. Both sides know that the
	// other one has a key of the cluster; the error says what to do when there is none.
	Dial(ctx context.Context, id string) (net.Conn, error)
}

// Services is what this member serves.
type Services interface {
	Services() []api.Service
}

// Balancer is the balancer map as this member uses it.
type Balancer interface {
	Balancers() []api.BalancerURI
	// Explain says which target a client would be sent to now, and why no other.
	Explain(q api.Question) (api.Choice, error)
}

// Sessions are the open conversations of this member.
type Sessions interface {
	// Each gives them in batches, each valid until yield returns, until it returns
	// false. One that opens or ends meanwhile may be missing. The kernel is asked for the
	// addresses of those clients only whose session's id is in clients, as that costs more
	// than all else; the function runs on event loops. nil is for none, see [AllClients].
	Each(ctx context.Context, clients func(id uint32) bool, yield func([]api.Session) bool) error
	// Close ends those of ids that are open, in order, and counts them. WebSockets get the close code.
	Close(ctx context.Context, ids []uint32, code uint16) (int, error)
}

// AllClients is for [Sessions] whose clients' addresses are all wanted.
func AllClients(uint32) bool { return true }

// Settings is the configuration in effect, without secrets.
type Settings interface {
	Configuration() api.Configuration
	Defaults() []api.Setting // of the options that the configuration does not set
	Certificates() []api.Certificate
}

// Drains keeps the backend drains of the cluster.
type Drains interface {
	// ShareDrain and ShareUndrain pass a change on to the members that are cut off or start later.
	ShareDrain(uri, service string, deadline time.Duration)
	ShareUndrain(uri, service string)
	// WasDrained reports whether uri is an address that was drained lately, and that no service has any more.
	WasDrained(uri string) bool
	// Discover looks up the names that may have the address uri, in one service or, without a name, in all.
	Discover(uri, service string)
	// CheckFallbacks returns what is left to each service without uri. It probes those servers until ctx is done.
	CheckFallbacks(ctx context.Context, uri, service string) []api.Fallback
}

// Steering changes what this member does.
type Steering interface {
	// Drain takes the member out of every balancer. Its conversations go on, and
	// are closed in batches by the deadline unless that is 0. The last
	// member that takes clients needs force.
	Drain(deadline time.Duration, force bool) error
	// PlanDrain says what Drain would do. The error is why it would fail even with force; the plan is valid then too.
	PlanDrain(deadline time.Duration) (api.DrainPlan, error)
	// Undrain brings it back.
	Undrain() error
	// Quit stops the process, as SIGTERM does.
	Quit()
	// StartService, StopService let a service take conversations or end them.
	StartService(name string) error
	StopService(name string) error
	// Enable lets balancers send clients to a target of this member, or not.
	Enable(balancer, target string, enabled bool) error
	// BackEnd is the URI of a back end as Services has it, for one that an operator has typed.
	BackEnd(typed string) string
	// DrainBackEnd has a back end of this member get no new clients, from one service or, without
	// a name, from all. Its conversations go on; with a deadline, their clients connect again until
	// then. The last back end of a service that works needs force.
	DrainBackEnd(uri, service string, deadline time.Duration, force bool) error
	// UndrainBackEnd brings it back and probes it. down is why it does not work, "" if it does.
	UndrainBackEnd(uri, service string) (down string, err error)
	// SharedDrains returns the backend drains of the cluster, or nil.
	SharedDrains() Drains
	// Forget drops a failed member from the list.
	Forget(id string) error
}

// Levels are the levels of the log's parts.
type Levels interface {
	Levels() map[string]string
	// SetLevel changes one for ttl, for good when ttl is 0. The logger "" is all.
	SetLevel(logger, level string, ttl time.Duration) error
}

// Troubles are those that this member sees in itself. To add one to a gateway, add a function to the list
// in gateway/doctor.go, and its name to the table in docs/reference/api.md.
type Troubles interface {
	// Troubles gives what is wrong now. It is asked about once a second, by one goroutine.
	Troubles(now time.Time) []api.Trouble
}

// complete fills in what may be missing.
func (o *Options) complete() {
	if o.Reloads == nil {
		o.Reloads = noReloads{}
	}
	if o.Tunnels == nil {
		o.Tunnels = noTunnels{}
	}
	if o.Before == nil { // the process has just started
		o.Before = &Kept{EndedSince: time.Now()}
	}
	if o.Changes == nil {
		o.Changes = new(sync.RWMutex).RLocker()
	}
	o.Journal = cmp.Or(o.Journal, &record.Journal{})
	o.Listeners = cmp.Or(o.Listeners, &inherit.Listeners{})
	o.Logger = cmp.Or(o.Logger, slog.New(slog.DiscardHandler))
	o.Panics = cmp.Or(o.Panics, &panics.Catcher{Logger: o.Logger})
}

type noReloads struct{}

func (noReloads) Reload(bool) (api.Reload, error) {
	return api.Reload{}, errors.New("this member cannot do that")
}
func (noReloads) Reloaded() api.Reload { return api.Reload{} }
