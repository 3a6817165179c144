package backends

import (
	"context"
	"crypto/tls"
	"log/slog"
	"slices"
	"sync"

	"github.com/kzfast/kzfast/balance"
	"github.com/kzfast/kzfast/conf"
	"github.com/kzfast/kzfast/internal/gateway/trust"
	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/upstream/dialer"
	"github.com/kzfast/kzfast/internal/upstream/outage"
	"github.com/kzfast/kzfast/internal/util/tasks"
)

// Relays say how tunnels for clients reach other members over TLS.
type Relays struct {
	log    *slog.Logger
	tasks  *tasks.Group
	stores *trust.Stores
	config *tls.Config // nil: they are reached in plain text only
	member *trust.Membership
	known  sync.Map // by memberAddress, *dialer.Path
}

// NewRelays makes the TLS of relays if clients of a balancer come over it. What is wrong there keeps nobody from
// being served, and is a warning.
func (d *Dialer) NewRelays(cfg *conf.Config) *Relays {
	r := &Relays{log: d.Log, tasks: d.Tasks, stores: d.Stores}
	var balancer *conf.Service
	for _, s := range cfg.Services {
		if s.Type == "balancer" && slices.ContainsFunc(s.Accepts, func(a *conf.Accept) bool { return a.URI.Secure() }) {
			balancer = s
		}
	}
	if balancer == nil || cfg.Cluster == nil {
		return r
	}
	r.member = trust.NewMembership(cfg.Cluster.Keys)
	t, err := d.config(balancer)
	if err != nil {
		d.Log.Warn("members not reached over TLS", "err", err)
		return r
	}
	r.config = t
	d.Stores.MemberRoots() // reads the system's authorities, for which no loop has time
	return r
}

// Reach reports whether relays reach the member of t.
func (r *Relays) Reach(t *balance.Target) bool { return !t.TLS || r.config != nil }

// A memberAddress is the host of a member, and whether relays show there that we are a member.
type memberAddress struct {
	host  string
	shown bool
}

// Path returns how a relay reaches the member of t, nil when it is reached in plain
// text. The relay shows that we are a member only for a client that has shown one: an accept that
// requires certificates would let in a client without. Safe for any goroutine.
func (r *Relays) Path(t *balance.Target, shown bool) session.Path {
	if !t.TLS {
		return nil
	}
	at := memberAddress{t.Host, shown}
	if known, ok := r.known.Load(at); ok {
		return known.(*dialer.Path)
	}
	config := withServerName(r.config, t.Host)
	config.ClientSessionCache = tls.NewLRUClientSessionCache(0) // a resumed session has its certificate
	if shown {
		r.member.ConfigureClient(config)
	} else {
		config.GetClientCertificate = nil
	}
	down := outage.New(r.log, "https://"+t.Authority())
	context.AfterFunc(r.tasks.Ctx, down.Close)
	made, _ := r.known.LoadOrStore(at, &dialer.Path{TLS: dialer.NewTLS(config, r.stores.MemberRoots, func(err error) {
		if err != nil {
			down.Failed(err, 0)
		} else {
			down.RecordSuccess()
		}
	})})
	return made.(*dialer.Path)
}
