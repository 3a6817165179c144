package run

import (
	"context"
	"crypto/tls"
	"errors"
	"net"
	"slices"
	"sync"
	"time"

	"github.com/kzfast/kzfast/bench/conf"
	"github.com/kzfast/kzfast/bench/load"
)

// A setup says how the servers of a contest are configured and started.
type setup int

const (
	oneLoop     setup = iota
	withoutRing       // kzfast without io_uring, as in a container
	twoLoops          // two loops, workers or threads, on both CPUs
	accessLog
	compression  // gzip for proxied responses
	fastDials    // the servers are spread over the echo backends; see echoBackend
	manyBackends // and many loops or workers; see fleet.go
	handshakes   // nginx is one that has ML-KEM
	broadcasting // every client gets what one of them sends
	datagrams    // a UDP proxy too
	cluster      // kzfast is three members
	upgrading    // kzfast runs a copy of its binary, which is replaced
	fresh        // not aged, because clients that reuse freed memory would seem to need none
	overloaded   // as handshakes, with RSA; not aged, because a collapsed server needs seconds to recover and is replaced

	// The remaining setups serve browsers, with what kzfast new writes; see site.go.
	site
	siteOfRoutes
	siteOfBackends
	grpcSite
	signOnSite      // with forward authentication
	siteAtRest      // with 5,000 routes and next to no load
	freshSite       // not aged, as fresh
	startingSite    // with 5,000 routes, started in each round
	startingOnePool // the same, and the routes share one pool
)

func (s setup) isAged() bool {
	return s != fresh && s != overloaded && s != freshSite && !s.isStarting()
}
func (s setup) isStarting() bool       { return s == startingSite || s == startingOnePool }
func (s setup) isSite() bool           { return s >= site }
func (s setup) hasNewTLSClients() bool { return s == handshakes || s == overloaded }

// A stage is the servers of one setup. They run at once, each on its own port, and last through several contests.
type stage struct {
	entrants []*entrant
	backends []*process // that only this setup needs
	hybrid   bool       // clients offer ML-KEM
}

// newStage starts and ages the servers of contests that share the setup s.
func (b *Bench) newStage(ctx context.Context, s setup, list []contest) (*stage, error) {
	makeStore := b.makeStore
	if s == overloaded {
		makeStore = b.makeRSAStore // with ECDSA, a client costs the generator as much as the server
	}
	if err := makeStore(); err != nil {
		return nil, err
	}
	if s.isSite() {
		if err := b.makeSite(list); err != nil {
			return nil, err
		}
	}
	b.awaitCacheable()
	st := new(stage)
	for _, c := range list {
		for _, name := range b.serversOf(c) {
			if name != secondLoad && st.entrant(name) == nil {
				st.entrants = append(st.entrants, b.newEntrant(ctx, name, s))
			}
		}
	}
	if st.entrant(own).leftOut != "" {
		return st, nil
	}
	for _, e := range st.entrants {
		switch {
		case e.leftOut != "":
		case s == cluster:
			e.args, e.err = b.threeMembers(e.args)
		default:
			e.args, e.err = b.fromCopy(e.name, e.args)
		}
	}
	if s == manyBackends {
		if err := b.startFleets(ctx, st); err != nil {
			st.close()
			return nil, err
		}
	}
	if err := b.startSiteBackend(ctx, st, s); err != nil {
		return nil, err
	}
	st.hybrid = s.hasNewTLSClients() && b.hasHybrid(ctx, st.entrant("nginx"))
	atOnce(len(st.entrants), func(i int) {
		e := st.entrants[i]
		if e.leftOut != "" || e.err != nil || !s.isAged() {
			return
		}
		e.err = b.enter(ctx, e)
		if e.err == nil && !s.isSite() && !b.Unaged { // a site is aged by the requests that prime each load
			e.err = b.age(ctx, e)
		}
	})
	return st, nil
}

// entrant returns nil for a server that is not on the stage.
func (st *stage) entrant(name string) *entrant {
	if name == secondLoad {
		e := *st.entrant(own)
		e.name = name
		return &e
	}
	if i := slices.IndexFunc(st.entrants, func(e *entrant) bool { return e.name == name }); i >= 0 {
		return st.entrants[i]
	}
	return nil
}

func (st *stage) close() {
	for _, e := range st.entrants {
		e.kill()
	}
	for _, p := range st.backends {
		p.kill()
	}
}

// mixedTraffic is what ages a server: mostly small messages, with larger ones and HTTP in between. Each message
// arrives in two reads and so takes a buffer. A bytebufferpool.Pool calibrates itself after 42,000 uses of one size.
func mixedTraffic() []load.Options {
	times := func(count int, o load.Options) load.Options {
		o.Count, o.Split = count, o.Mode == load.Echo
		return o
	}
	return []load.Options{
		times(50000, messages(proxiedWS, 200, 125)),
		times(1000, messages(proxiedWS, 2, 4000)),
		times(200, messages(proxiedWS, 1, 64<<10)),
		times(1000, messages(proxiedWSS, 2, 1000)),
		times(1000, requests(conf.Front, "page", smallPage, 2)),
		times(50, requests(conf.Front, "origin", mediumFile, 1)),
		times(50, requests(conf.Front, "file", mediumFile, 1)),
	}
}

// age sends all of mixedTraffic at once. A server that only echoes gets the plain messages.
func (b *Bench) age(ctx context.Context, e *entrant) error {
	if e.setup == broadcasting && !e.isKzfast() { // uWebSockets then has no echo
		return nil
	}
	scale := 10
	if e.isKzfast() && e.setup == oneLoop { // whose rows have the large messages that a calibrated pool could hurt
		scale = max(b.Scale, 1)
	}
	traffic := mixedTraffic()
	errs := make([]error, len(traffic))
	var loads sync.WaitGroup
	for i, o := range traffic {
		if o.URL == proxiedWS || !e.onlyEchoes() && e.setup != cluster {
			o.Count /= scale
			loads.Go(func() { _, errs[i] = b.drive(ctx, b.aimedAt(e, o)) })
		}
	}
	loads.Wait()
	if e.setup == manyBackends { // or the first rounds would measure handshakes
		for _, c := range fleetContests() {
			c.load.Count = 10000 / max(b.Scale, 1)
			if _, err := b.drive(ctx, b.aimedAt(e, c.load)); err != nil {
				return err
			}
		}
	}
	return errors.Join(errs...)
}

// hasHybrid reports whether nginx accepts ML-KEM. If not, it is offered to no server, so that
// kzfast and nginx do the same work.
func (b *Bench) hasHybrid(ctx context.Context, nginx *entrant) bool {
	if nginx == nil || nginx.leftOut != "" || b.enter(ctx, nginx) != nil { // its rounds report an error
		return true
	}
	defer nginx.kill()
	dialer := tls.Dialer{
		NetDialer: &net.Dialer{Timeout: 10 * time.Second},
		Config:    &tls.Config{InsecureSkipVerify: true, CurvePreferences: []tls.CurveID{tls.X25519MLKEM768}}, // the generator checks the certificate
	}
	conn, err := dialer.DialContext(ctx, "tcp", atPort(nginx.port, conf.FrontTLS))
	if err != nil {
		return false
	}
	_ = conn.Close()
	return true
}
