package run

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"path/filepath"
	"slices"
	"time"

	"github.com/kzfast/kzfast/bench/conf"
	"github.com/kzfast/kzfast/bench/load"
)

// A contest is a workload of the headline table. All its servers run at once, each on its own port and with its
// own load generator, and take turns in short rounds. Processes and connections last through several rounds.
type contest struct {
	name    string
	role    Role
	load    load.Options
	servers []string // kzfast, the base of the ratios, then others
}

const (
	headlinePort   = 21040 // and those after it
	headlineWarmup = time.Second
	// roundsPerProcess is less than all because a process keeps its luck: with one for 20 rounds, runs differed by 15%.
	roundsPerProcess = 5

	overloadFactor   = 2.5 // arrivals over capacity
	overloadPatience = time.Second
	overloadRounds   = 10 // at most: each takes seconds, and the differences are large
	// overloadWarmup outlasts the 1.7 s for which a first-in, first-out queue still serves clients in time.
	overloadWarmup = 2 * time.Second

	// capacityWorkload names the samples that the rate of an overload is derived from.
	capacityWorkload = "capacity"
)

func contests() []contest {
	proxies := []string{"kzfast-ws", "nginx", "haproxy"}
	busy := load.Options{Mode: load.Echo, Conns: 1000}
	full := load.Options{Mode: load.Handshake, Conns: 64}
	calm, resumed := busy, full
	calm.Rate, resumed.Resume = 5000, true
	return []contest{
		{"busy", Proxy, busy, append(proxies, noRing)},
		{"busy-tls", EchoTLS, busy, proxies},
		{"echo", Echo, busy, []string{"kzfast", "uwebsockets"}},
		{"tls-resumed", EchoTLS, resumed, proxies},
		{"tls-full", EchoTLS, full, proxies},
		{"overload", EchoTLS, load.Options{Mode: load.Overload, Conns: 16}, proxies},
		{"calm", Proxy, calm, proxies},
		{"control", Proxy, busy, []string{"kzfast-ws", twin}},
		{"public", PublicEcho, busy, []string{"kzfast-cluster", "kzfast-direct"}},
	}
}

// These servers are further processes of a contest's kzfast.
const (
	twin   = "kzfast-twin"    // identical: the ratio of the two is the method's own error
	noRing = "kzfast-no-ring" // without io_uring, as in a container
)

// HeadlineServers lists the servers that [Bench.RunHeadline] needs built.
func HeadlineServers() (names []string) {
	for _, c := range contests() {
		names = append(names, c.servers...)
	}
	return names
}

// RunHeadline measures what [Report.WriteHeadline] needs. A server that fails has samples with an error; the run goes on.
func (b *Bench) RunHeadline(ctx context.Context) ([]Sample, error) {
	list := contests()
	for _, name := range b.Workloads {
		if !slices.ContainsFunc(list, func(c contest) bool { return c.name == name }) {
			return nil, fmt.Errorf("no workload %q in the headline table", name)
		}
	}
	if err := b.setUp(); err != nil {
		return nil, err
	}
	end, err := b.backEnds(ctx)
	if err != nil {
		return nil, err
	}
	defer end()
	var all []Sample
	for _, c := range list {
		if len(b.Workloads) > 0 && !slices.Contains(b.Workloads, c.name) {
			continue
		}
		samples, err := b.runContest(ctx, c)
		all = append(all, samples...)
		if err := errors.Join(err, ctx.Err()); err != nil {
			return all, err
		}
	}
	return all, nil
}

func (b *Bench) runContest(ctx context.Context, c contest) ([]Sample, error) {
	makeStore := b.makeStore
	if c.load.Mode == load.Overload {
		makeStore = b.makeRSAStore // with ECDSA, a client costs the generator as much as the server
	}
	if err := makeStore(); err != nil {
		return nil, err
	}
	entrants := b.entrants(c)
	if c.load.Mode != load.Echo {
		c.load.Hybrid = b.hasHybrid(ctx, c, entrants)
	}
	if c.load.Mode == load.Overload {
		return b.overloadRounds(ctx, c, entrants), nil
	}
	var all []Sample
	for first := 0; first < b.Rounds && ctx.Err() == nil; first += roundsPerProcess {
		all = append(all, b.keptRounds(ctx, c, entrants, first)...)
	}
	return all, nil
}

// An entrant is a server in a contest.
type entrant struct {
	Server
	port int // 0 for three members, which keep the shared one
	args []string
}

// entrants lists the servers of c that are installed.
func (b *Bench) entrants(c contest) (list []entrant) {
	servers := Servers()
	for i, name := range c.servers {
		e := entrant{Server: servers[slices.IndexFunc(servers, func(s Server) bool {
			return s.Name == name || (name == twin || name == noRing) && s.Name == c.servers[0]
		})]}
		e.Name = name
		if name == "nginx" && c.load.Mode != load.Echo && b.HandshakeNginx != "" {
			e.command = nginxForHandshakes
		}
		if !b.wanted(name) {
			continue
		}
		if why := b.missing(e.Server); why != "" {
			b.say("%s: left out: %s", name, why)
			continue
		}
		if e.At == "" {
			e.port = headlinePort + i
			e.args = b.movedTo(e.port, e.command(b, c.role))
		} else {
			e.args = threeMembers(e.command(b, c.role))
		}
		if name == noRing {
			e.args = append([]string{"env", "KZFAST_SENDS=no-ring"}, e.args...)
		}
		list = append(list, e)
	}
	return list
}

// movedTo changes the port in a command line, and in a copy of its configuration file.
func (b *Bench) movedTo(port int, args []string) (moved []string) {
	for _, arg := range args {
		if slices.Contains([]string{".xml", ".conf", ".cfg"}, filepath.Ext(arg)) {
			arg = b.write(fmt.Sprintf("%d.%s", port, filepath.Base(arg)), atPort(port, file(arg))+"\n")
		}
		moved = append(moved, atPort(port, arg))
	}
	return moved
}

func (b *Bench) enter(ctx context.Context, c contest, e entrant) (*process, error) {
	awaitFree(atPort(e.port, conf.Front))
	p, err := b.start(ctx, e.Name+"."+c.name, b.ServerCPU, atPort(e.port, conf.Front), e.args, false)
	if err != nil {
		return nil, err
	}
	p.port = e.port
	if e.At != "" {
		if err := p.formed(ctx); err != nil {
			p.killMembers()
			return nil, err
		}
	}
	return p, nil
}

// awaitFree waits up to two seconds for the workers of a killed server to release addr.
func awaitFree(addr string) {
	for range 100 {
		conn, err := net.Dial("tcp", addr)
		if err != nil {
			return
		}
		_ = conn.Close()
		time.Sleep(20 * time.Millisecond)
	}
}

// kill ends a server without the seconds of a graceful shutdown.
func (e entrant) kill(p *process) {
	if e.At != "" {
		p.killMembers()
		return
	}
	p.kill()
}

// hasHybrid reports whether the base of c accepts ML-KEM. If not, it is offered to no server, so that
// kzfast and the base do the same work.
func (b *Bench) hasHybrid(ctx context.Context, c contest, entrants []entrant) bool {
	i := slices.IndexFunc(entrants, func(e entrant) bool { return e.Name == c.servers[1] })
	if i < 0 {
		return true
	}
	p, err := b.enter(ctx, c, entrants[i])
	if err != nil {
		return true // its rounds report the error
	}
	defer p.kill()
	dialer := tls.Dialer{
		NetDialer: &net.Dialer{Timeout: 10 * time.Second},
		Config:    &tls.Config{InsecureSkipVerify: true, CurvePreferences: []tls.CurveID{tls.X25519MLKEM768}}, // the generator checks the certificate
	}
	conn, err := dialer.DialContext(ctx, "tcp", atPort(p.port, conf.Front))
	if err != nil {
		return false
	}
	_ = conn.Close()
	return true
}

func (b *Bench) contestOptions(c contest, e entrant, p *process) load.Options {
	o := b.options(Workload{Role: c.role, Load: c.load, Metric: CPU}, e.Server, p)
	o.Warmup, o.Conns = headlineWarmup, c.load.Conns
	if e.At != "" {
		o.Doors = conf.Front
	}
	return o
}

// turnOrder is the order of n servers in a round. It rotates and changes direction, so that none
// always comes first or after the same other one.
func turnOrder(round, n int) []int {
	order := make([]int, n)
	for i := range order {
		order[i] = (round + i) % n
	}
	if n > 2 && round/n%2 == 1 {
		slices.Reverse(order)
	}
	return order
}

// keptRounds starts the servers and plays roundsPerProcess rounds, from the one numbered first.
func (b *Bench) keptRounds(ctx context.Context, c contest, entrants []entrant, first int) (all []Sample) {
	players := make([]*player, len(entrants))
	var p *process
	for i, e := range entrants {
		if e.At == "" || p == nil { // both names of a cluster are served by the same members
			var err error
			if p, err = b.enter(ctx, c, e); err != nil {
				players[i] = &player{err: err}
				continue
			}
			defer e.kill(p)
		}
		players[i] = b.startPlayer(ctx, b.contestOptions(c, e, p))
		defer players[i].stop()
	}
	for round := first; round < min(first+roundsPerProcess, b.Rounds) && ctx.Err() == nil; round++ {
		for _, i := range turnOrder(round, len(entrants)) {
			r, err := players[i].play()
			all = append(all, b.sample(c.name, entrants[i].Name, round, r, err))
		}
	}
	return all
}

// overloadRounds starts a new process for each turn, because a server that has collapsed takes seconds to recover.
func (b *Bench) overloadRounds(ctx context.Context, c contest, entrants []entrant) (all []Sample) {
	for round := 0; round < min(b.Rounds, overloadRounds) && ctx.Err() == nil; round++ {
		for _, i := range turnOrder(round, len(entrants)) {
			all = append(all, b.overload(ctx, c, entrants[i], round)...)
		}
	}
	return all
}

// overload measures the capacity of a server, then lets a multiple of it arrive.
func (b *Bench) overload(ctx context.Context, c contest, e entrant, round int) []Sample {
	p, err := b.enter(ctx, c, e)
	if err != nil {
		return []Sample{b.sample(c.name, e.Name, round, nil, err)}
	}
	defer p.kill()
	o := b.contestOptions(c, e, p)
	o.Mode, o.Warmup = load.Handshake, b.Duration/2
	probe := b.startPlayer(ctx, o)
	r, err := probe.play()
	probe.stop()
	if err != nil {
		return []Sample{b.sample(c.name, e.Name, round, nil, err)}
	}
	first := b.sample(capacityWorkload, e.Name, round, r, nil)
	o.Mode, o.Rate, o.Patience = load.Overload, int(overloadFactor*capacity(r)), overloadPatience
	o.Warmup, o.Duration = overloadWarmup, time.Second
	r, err = b.drive(ctx, o)
	return []Sample{first, b.sample(c.name, e.Name, round, r, err)}
}

// capacity is the rate of a core that does nothing else.
func capacity(r *load.Result) float64 { return 1e6 / r.PerMillion() }

// sample makes a sample and logs it.
func (b *Bench) sample(workload, server string, round int, r *load.Result, err error) Sample {
	s := Sample{Workload: workload, Server: server, Round: round + 1, Result: r}
	if err != nil {
		s.Error = err.Error()
	}
	b.say("%s", line(Workload{Metric: CPU}, s))
	return s
}
