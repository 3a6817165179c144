// Package login decides who may use a service: by realms, whose modules may ask servers; by what other members
// vouch for; and for as long as a login lasts.
package login

import (
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"log/slog"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/kzfast/kzfast/conf"
	"github.com/kzfast/kzfast/internal/admin/access"
	"github.com/kzfast/kzfast/internal/auth"
	"github.com/kzfast/kzfast/internal/front"
	"github.com/kzfast/kzfast/internal/gateway/registry"
	"github.com/kzfast/kzfast/internal/gateway/trust"
	"github.com/kzfast/kzfast/internal/upstream/outage"
	"github.com/kzfast/kzfast/internal/util/failover"
	"github.com/kzfast/kzfast/internal/util/panics"
	"github.com/kzfast/kzfast/internal/util/runclock"
	"github.com/kzfast/kzfast/internal/util/tasks"
)

// Logins are the realms of one gateway and the guards of its services.
type Logins struct {
	log    *slog.Logger
	tasks  *tasks.Group
	stores *trust.Stores
	chain  func(front.Client) []*x509.Certificate // the certificate that a client has shown, see CertificateOn

	Clients   *Cache // of all members; nil if none is known
	Scope     *registry.Scope
	Panics    *panics.Catcher
	Operators access.Users    // nil: none has a password
	Lifetime  context.Context // of checks, which may outlast their generation
	Redials   int             // kz:backend.redials
	MaxAge    time.Duration   // kz:backend.max.age

	realms map[*conf.Realm]*realm                       // that protect a service
	denied map[roleKey]*atomic.Uint64                   // users who lacked a role
	keys   map[string]*atomic.Pointer[auth.FetchedKeys] // of the issuers of tokens, by URL

	servers []Server
}

// New makes the logins of one gateway, which end with t.
func New(log *slog.Logger, t *tasks.Group, s *trust.Stores, chain func(front.Client) []*x509.Certificate) *Logins {
	return &Logins{
		log: log, tasks: t, Lifetime: t.Ctx, stores: s, chain: chain,
		realms: make(map[*conf.Realm]*realm), denied: make(map[roleKey]*atomic.Uint64), keys: make(map[string]*atomic.Pointer[auth.FetchedKeys]),
	}
}

// A realm decides for all services that name it. One whose modules ask a server has a
// bounded number of logins under way, of which each ends with loginTimeout: when the
// server is slow or gone, only the realm's own clients wait.
type realm struct {
	auth.Realm
	identity     string
	certificates bool // a module wants those that clients show

	ctx    context.Context // ends with the gateway
	atOnce context.Context // for checks that ask nobody
	queue  chan struct{}   // has a place for each login under way; nil when no module asks a server
	asking *loginLimiter   // bounds those that ask
	down   *outage.Stats
	logins sync.WaitGroup
	*loginCounts
	course struct { // of down
		sync.Mutex
		outage.HealthHistory
	}
}

const (
	maxLogins    = 4096             // under way, most of them in the queue
	maxAsking    = 64               // that ask a server at the same time
	loginTimeout = 10 * time.Second // for the queue and all modules, which get askTimeout at least
	askTimeout   = 5 * time.Second  // for one question to a server
)

// realmOf makes a realm when the first service needs it.
func (l *Logins) realmOf(c *conf.Realm) (*realm, error) {
	if r := l.realms[c]; r != nil {
		return r, nil
	}
	r := &realm{Realm: auth.Realm{Description: c.Description, Scheme: c.Challenge}, identity: identityOf(c), ctx: l.Lifetime, atOnce: auth.AtOnce(l.Lifetime)}
	if c.Challenge == auth.Bearer { // the other schemes send an empty description, as KAAZING Gateway does
		r.Description = cmp.Or(c.Description, c.Name)
	}
	r.loginCounts = registry.Lookup[loginCounts](l.Scope, c.Name)
	key := failuresKey{c.Name, c.UserFailures, c.ClientFailures}
	r.Failures = registry.LookupFunc(l.Scope, key, func() *auth.Failures { return &auth.Failures{OfUser: key.ofUser, OfClient: key.ofClient} })
	for _, m := range c.Modules {
		login, err := l.newLogin(c, m)
		if err != nil {
			return nil, err
		}
		r.Modules = append(r.Modules, auth.Module{Success: m.Flag, Login: login})
		if m.KeyFile != nil { // it asks no server
			continue
		}
		l.watchModule(c, login)
		switch login.(type) {
		case *auth.Certificate:
			r.certificates = true
			continue
		case *auth.Users:
			continue
		}
		if r.queue == nil {
			r.queue, r.asking = make(chan struct{}, maxLogins), newLoginLimiter(maxAsking)
			r.down = outage.New(l.log, "login server of realm "+c.Name)
		}
	}
	l.realms[c] = r
	return r, nil
}

// Certificates reports whether clients log in by them.
func (l *Logins) Certificates() bool {
	for _, r := range l.realms {
		if r.certificates {
			return true
		}
	}
	return false
}

func (l *Logins) newLogin(c *conf.Realm, m *conf.LoginModule) (auth.Login, error) {
	if m.Type == "file" {
		var users []auth.User
		for _, u := range m.Users.ByName {
			users = append(users, auth.User{Name: u.Name, Password: u.Password, Roles: u.Roles})
		}
		return auth.NewUsers(users, m.Users.Roles...), nil
	}
	o := m.Options
	if m.Type == "kz:certificate" {
		return &m.Certificate, nil
	}
	if m.KeyFile != nil {
		keys, err := l.stores.OpenKeyFile(m.KeyFile)
		j := l.newJWT(c, m)
		j.File = keys
		return j, err
	}
	if m.TLS {
		if err := l.stores.OpenTrust(); err != nil {
			return nil, err
		}
	}
	if m.Type == "ldap" {
		return l.newLDAP(m)
	}
	dialer := &failover.Dialer{Timeout: askTimeout, Redials: l.Redials}
	transport := l.stores.Renewing(l.MaxAge, &http.Transport{
		Proxy: http.ProxyFromEnvironment, DialContext: dialer.DialContext, MaxIdleConnsPerHost: maxAsking, IdleConnTimeout: time.Minute,
	})
	client := &http.Client{
		Transport:     timedTransport{transport},
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
	}
	context.AfterFunc(l.tasks.Ctx, transport.CloseIdleConnections)
	if m.Type == "jwt" {
		client.CheckRedirect = auth.KeepsTLS
		j := l.newJWT(c, m)
		j.Client, j.Roots, j.Last = client, l.stores.Roots, registry.Lookup[atomic.Pointer[auth.FetchedKeys]](l.Scope, j.Keys)
		l.keys[j.Keys] = j.Last
		return j, nil
	}
	return &auth.Remote{URL: o["url"], Client: client, Logger: l.log}, nil
}

// newJWT returns a module that still needs a source of keys.
func (l *Logins) newJWT(c *conf.Realm, m *conf.LoginModule) *auth.JWT {
	o := m.Options
	return &auth.JWT{Keys: o["keys"], Issuer: o["issuer"], Audience: o["audience"], User: o["user"], Roles: o["roles"], Claims: c.Claims, Logger: l.log}
}

func (l *Logins) newLDAP(c *conf.LoginModule) (auth.Login, error) {
	o := c.Options
	m := &auth.LDAP{
		Servers: strings.Fields(o["userProvider"]), Identity: o["authIdentity"], Filter: o["userFilter"], Role: o["authzIdentity"],
		SearchAs: o["java.naming.security.principal"], SearchPassword: o["java.naming.security.credentials"],
		Roots: l.stores.Roots, Timeout: askTimeout, Dialer: failover.Dialer{Redials: l.Redials},
	}
	if c.TLS {
		m.TLS = new(tls.Config)
	}
	if len(m.Servers) > 1 { // nobody else tells of one that fails while another answers
		m.Told = l.outages(m.Servers)
	}
	return m, m.Check()
}

// outages tells the operator which of several servers fails, and when it works again.
func (l *Logins) outages(servers []string) func(server string, err error) {
	down := make(map[string]*outage.Stats)
	for _, s := range servers {
		down[s] = outage.New(l.log, s)
		context.AfterFunc(l.tasks.Ctx, down[s].Close)
	}
	return func(server string, err error) {
		if err != nil {
			down[server].Failed(outage.WithoutPinningAdvice(err), 0)
		} else {
			down[server].RecordSuccess()
		}
	}
}

// overloaded is the result of a login that got no turn. That says nothing about the server.
var overloaded = auth.Result{Status: auth.Unavailable, Err: errors.New("too many logins in progress")}

// check is [auth.Realm.Check] within the realm's bounds, counted if the client has shown
// anything.
func (r *realm) check(client auth.Client, authorization []byte, roles []string) auth.Result {
	began := time.Now()
	res := r.judge(client, authorization, roles)
	if authorization != nil || r.certificates && client.Chain != nil {
		r.count(&res, time.Since(began))
	}
	return res
}

// checkAtOnce is check without asking a server; false when one has to be asked.
func (r *realm) checkAtOnce(client auth.Client, authorization []byte, roles []string) (auth.Result, bool) {
	began := time.Now()
	res := r.Check(r.atOnce, client, authorization, roles)
	if res.Status == auth.Later {
		return res, false
	}
	r.count(&res, time.Since(began))
	return res, true
}

func (r *realm) judge(client auth.Client, authorization []byte, roles []string) auth.Result {
	if r.queue == nil || authorization == nil {
		return r.Check(r.ctx, client, authorization, roles)
	}
	select {
	case r.queue <- struct{}{}:
		defer func() { <-r.queue }()
	default:
		return overloaded
	}
	began := runclock.Now()
	queued, leave := runclock.WithTimeout(r.ctx, loginTimeout)
	defer leave()
	place := r.asking.acquire(queued)
	if place == nil {
		return overloaded
	}
	defer r.asking.release(place)
	// A server that got only what the queue has left of the time would be blamed for being late.
	ctx, cancel := runclock.WithTimeout(r.ctx, max(loginTimeout-runclock.Since(began), askTimeout))
	defer cancel()
	departure := time.AfterFunc(assumedPatience, func() { place.Abandon() })
	res := r.Check(ctx, client, authorization, roles)
	departure.Stop()
	if res.Status != auth.Unavailable {
		place.RecordResponse(res.Status == auth.OK)
	}
	switch {
	case res.Status == auth.Unavailable && !res.KeyPending:
		return r.unavailable(outage.WithoutPinningAdvice(res.Err))
	case res.Status == auth.OK: // a refusal may not have needed the server
		r.down.RecordSuccess()
	}
	return res
}

func (r *realm) unavailable(err error) auth.Result {
	r.down.Failed(err, 1)
	return auth.Result{Status: auth.Unavailable, Err: err}
}

// end waits for the logins under way, which the end of ctx cuts short.
func (r *realm) end() {
	r.logins.Wait()
	if r.down != nil {
		r.down.Close()
	}
}

// End waits for the logins under way.
func (l *Logins) End() {
	for _, r := range l.realms {
		r.end()
	}
}
