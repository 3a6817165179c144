// Package tunnels connects package reverse to the gateway. It runs a [reverse.Outer] or [reverse.Inner] for each
// rendezvous ("meeting place") of the configuration, advertises only services that have a tunnel, carries tunnels
// across reloads, and turns their status into tables, alarms and metrics.
package tunnels

import (
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"log/slog"
	"net/netip"
	"os"
	"sync/atomic"

	"github.com/kzfast/kzfast/conf"
	"github.com/kzfast/kzfast/engine"
	"github.com/kzfast/kzfast/internal/gateway/backends"
	"github.com/kzfast/kzfast/internal/gateway/listeners/accept"
	"github.com/kzfast/kzfast/internal/gateway/members"
	"github.com/kzfast/kzfast/internal/reverse"
	"github.com/kzfast/kzfast/internal/util/tasks"
)

// Options are the dependencies of [Tunnels].
type Options struct {
	Config    *conf.Config
	Log       *slog.Logger
	Tasks     *tasks.Group
	Dial      *backends.Dialer
	Listeners *accept.Listeners
	Members   *members.Members
	Release   string
	Monitor   accept.HealthMonitor // for the services behind an inner gateway
}

// Tunnels holds every rendezvous of a gateway. Its methods are safe for any goroutine once Run has returned.
type Tunnels struct {
	Options
	outers  []*outer
	inners  []*inner
	names   map[netip.AddrPort]*reverse.OuterName // by pipe address
	changed chan struct{}                         // signaled when a name gains its first tunnel or loses its last
	settled atomic.Bool                           // false after a reload until the tunnels are restored
}

// New builds the tunnels of a configuration, without connecting any. Call it before building the services that use
// tunnels.
func New(o Options) (*Tunnels, error) {
	t := &Tunnels{Options: o, names: make(map[netip.AddrPort]*reverse.OuterName), changed: make(chan struct{}, 1)}
	t.settled.Store(!o.Listeners.Continued)
	for _, m := range o.Config.Meetings {
		if m.Service != nil {
			t.addOuter(m)
			continue
		}
		dialer, err := o.Dial.Rendezvous(m)
		if err != nil {
			return nil, fmt.Errorf("%s: tunnel endpoint %s: %w", m.Pos, m.Place, err)
		}
		t.inners = append(t.inners, &inner{conf: m, dialer: dialer})
	}
	t.findAlternatives()
	return t, nil
}

// Run sets the tunnels up on the loops of e. The listeners must have been planned.
func (t *Tunnels) Run(e *engine.Engine) {
	instance := sha256.Sum256(append([]byte("kzfast tunnels "), t.Listeners.Secret...))
	self := reverse.Gateway{Instance: hex.EncodeToString(instance[:12]), Member: t.Members.ID, Release: t.Release}
	if host, err := os.Hostname(); err == nil && t.Config.Cluster == nil { // gateways without a cluster all have the same ID
		self.Member = host
	}
	for _, o := range t.outers {
		if o.Outer == nil {
			o.run(t, e, self)
		}
	}
	for _, in := range t.inners {
		in.run(t, e, self)
	}
}

// Start begins to dial outer gateways, and to advertise the services that have tunnels.
func (t *Tunnels) Start() {
	t.settled.Store(true)
	for _, in := range t.inners {
		if !in.started {
			in.Start()
		}
	}
	if len(t.outers) > 0 {
		t.Tasks.Go(t.watch)
	}
}

// Stop closes the links, so that peers do not wait for them to resume.
func (t *Tunnels) Stop() {
	for _, o := range t.outers {
		if o.Outer != nil {
			o.Stop()
		}
	}
	for _, in := range t.inners {
		if in.Inner != nil {
			in.Stop()
		}
	}
}

// initName fills in the fields that outer and inner names have in common.
func initName(n *reverse.Name, r *conf.Reversed) {
	n.URI, n.Label, n.Port, n.Addr, n.Datagrams = r.Name, r.Label(), uint16(r.Port), engine.PipeAddr(r.Pipe), r.Datagrams
	for _, k := range r.Keys {
		n.Keys = append(n.Keys, reverse.Key{ID: k.ID, Secret: k.Key})
	}
}
