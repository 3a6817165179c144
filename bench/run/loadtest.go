package run

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"syscall"
	"time"

	"github.com/kzfast/kzfast/bench/conf"
	"github.com/kzfast/kzfast/bench/load"
)

// maxIdle keeps the idle clients within what one load generator can hold.
const maxIdle = 60000

// A loadCase is one load of the load test, and its lines in the table.
type loadCase struct {
	name  string
	role  Role // the peers take part if they play it
	load  load.Options
	lines []loadLine
}

// A loadLine shows a cost, after the rate that was reached if hasRate is set.
type loadLine struct {
	title   string
	cost    gauge
	hasRate bool
}

// loadCases sizes the loads for a limit of open files. kzfast admits connections up to 80% of that limit.
func loadCases(files, scale int) []loadCase {
	direct, proxied := min(files*3/4, maxIdle/scale), min(files*7/20, maxPairs/scale)
	active := min(1000/scale, files/5) // four servers share the backend
	joining := func(staying int) load.Options {
		return fromBrowsers(load.Options{Mode: load.Join, Conns: min(32, staying), Extra: staying})
	}
	rate := func(title string) []loadLine { return []loadLine{{title, cpuTime, true}} }
	idle := func(name string, role Role, clients int) loadCase {
		return loadCase{name, role, fromBrowsers(load.Options{Mode: load.Idle, Conns: clients, Touch: true, Brief: true}),
			[]loadLine{{title: fmt.Sprintf("memory per %s connection, of %s", name, withCommas(clients)), cost: memory}}}
	}
	return []loadCase{
		{"messages", Proxy, load.Options{Mode: load.Echo, Conns: active}, rate("proxied messages, " + withCommas(active) + " clients")},
		{"latency", Proxy, load.Options{Mode: load.Echo, Conns: min(active, 200), Rate: 5000},
			[]loadLine{{title: "p50 round trip at 5,000 messages/s", cost: roundTrip}, {title: "p99 round trip at 5,000 messages/s", cost: p99Ratio}}},
		{"broadcast", Broadcast, load.Options{Mode: load.Broadcast, Conns: active}, rate("broadcast deliveries, " + withCommas(active) + " clients")},
		idle("idle", Echo, direct),
		idle("idle proxied", Proxy, proxied),
		{"redirects", Redirect, load.Options{Mode: load.Redirect, Conns: 64}, rate("redirects")},
		{"new clients", Proxy, joining(active / 2), rate("new proxied WebSockets")},
		{"TLS", EchoTLS, joining(active / 4), rate("new TLS clients")},
	}
}

// LoadTest measures kzfast beside the peers that are installed, and writes one table to w. It needs no program but Go, and no
// address but 127.0.0.1. The build counts against b.Limit. A peer's failure is shown in the table; only kzfast's is an error.
func (b *Bench) LoadTest(ctx context.Context, build bool, w io.Writer) error {
	began := time.Now()
	end, err := b.setUpStandalone(ctx, build)
	if err != nil {
		return err
	}
	defer end()
	backend, err := b.start(ctx, "backend", b.LoadCPU, conf.BackWS, []string{b.bin("floor-go"), "-addr", conf.BackWS}, false)
	if err != nil {
		return err
	}
	defer backend.kill()
	b.Nginx, b.HAProxy = findInstalled("nginx"), findInstalled("haproxy")
	r := &loadReport{Report: Report{Machine: b.Describe(ctx)}, cases: loadCases(b.files, b.Scale), files: b.files, isShort: b.Scale > 1}
	servers := append(r.servers(), twin)
	b.say("measuring memory")
	r.Samples = b.idleSamples(ctx, r.cases, servers)
	for ; r.rounds < b.Rounds && ctx.Err() == nil && (r.rounds == 0 || time.Since(began) < b.Limit); r.rounds++ {
		b.say("round %d of %d", r.rounds+1, b.Rounds)
		for _, c := range r.cases {
			if c.load.Mode != load.Idle {
				r.Samples = append(r.Samples, b.loadRound(ctx, c, servers, r.rounds, 0)...)
			}
		}
		if err := b.clusterStorm(ctx, &r.failover); err != nil {
			r.Samples = append(r.Samples, Sample{Workload: "failover", Server: own, Error: err.Error()})
		}
	}
	if ctx.Err() != nil {
		return errors.New("interrupted")
	}
	return r.write(w)
}

// setUpStandalone prepares a run that needs no C compiler, and that leaves the user's own gateways alone.
func (b *Bench) setUpStandalone(ctx context.Context, build bool) (end func(), err error) {
	if b.files, err = raiseFileLimit(); err != nil {
		return nil, err
	}
	if err := b.setUp(); err != nil {
		return nil, err
	}
	if build {
		b.say("building kzfast and the load generator; the first build can take minutes")
		for _, p := range [][3]string{{own, ".", "./cmd/kzfast"}, {"load", "bench", "./cmd/load"}, {"floor-go", "bench", "./floor/go"}} {
			// git refuses to describe a clone that belongs to another user, as in a container.
			if err := b.logged(ctx, p[1], "go", "build", "-buildvcs=false", "-o", b.bin(p[0]), p[2]).Run(); err != nil {
				return nil, fmt.Errorf("building %s: %w", p[0], err)
			}
		}
	}
	dir, err := os.MkdirTemp("", "kzbench") // b.Out may be too long a path for admin sockets
	b.env = []string{"XDG_RUNTIME_DIR=" + dir}
	return func() { _ = os.RemoveAll(dir) }, err
}

// logged returns a command that runs in a directory of the repository, with its output in the log.
func (b *Bench) logged(ctx context.Context, dir string, args ...string) *exec.Cmd {
	cmd := exec.CommandContext(ctx, args[0], args[1:]...)
	cmd.Dir, cmd.Stdout, cmd.Stderr = filepath.Join(b.Root, dir), b.Log, b.Log
	cmd.Cancel = func() error { return cmd.Process.Signal(syscall.SIGTERM) }
	return cmd
}

// raiseFileLimit raises the limit of open files for this process and its children, and returns it.
func raiseFileLimit() (int, error) {
	const least, most = 1024, 1 << 20
	var limit syscall.Rlimit
	if err := syscall.Getrlimit(syscall.RLIMIT_NOFILE, &limit); err != nil {
		return 0, err
	}
	if limit.Cur = min(limit.Max, most); limit.Cur < least {
		return 0, fmt.Errorf("the hard limit of open files (ulimit -Hn) is %d: raise it to at least %d", limit.Max, least)
	}
	return int(limit.Cur), syscall.Setrlimit(syscall.RLIMIT_NOFILE, &limit)
}

// findInstalled returns the path of a server, or "". An ordinary user's PATH often lacks the sbin directories.
func findInstalled(program string) string {
	path, _ := exec.LookPath(program)
	for _, dir := range filepath.SplitList(os.Getenv("PATH")) {
		beside, _ := exec.LookPath(filepath.Join(dir, "..", "sbin", program))
		path = cmp.Or(path, beside)
	}
	return path
}
