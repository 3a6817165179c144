//go:build linux

package storm

import (
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/kzfast/kzfast/bench/load"
	"github.com/kzfast/kzfast/e2e/harness"
)

var (
	benchRow     = flag.String("row", "", "run TestBenchRow for make bench ROW=failover, and write its results to this `file`")
	benchNginx   = flag.String("nginx", "nginx", "nginx `program` of TestBenchRow")
	benchHAProxy = flag.String("haproxy", "haproxy", "HAProxy `program` of TestBenchRow")
)

const (
	nodeQueue   = 511 // Node's default listen queue
	benchCutoff = 50 * time.Second

	// tunedMargin is a tuned peer's rate, relative to the backend's. Below 1 the backend would idle, and above 1.2 the excess
	// of 3,000 clients would overflow its listen queue. Any rate in between gives the best possible time.
	tunedMargin = 1.08
)

// A contender is a proxy with its tuning.
type contender struct {
	load.StormProxy
	cell    cell
	section string // of the peer's configuration, at whose start the setting goes
}

// forwardingEdits make the peers tell the backend about the client, as kzfast does by default.
var forwardingEdits = map[proxy][]string{
	nginx: {"location / {", `location / {
			proxy_set_header X-Real-IP $remote_addr;
			proxy_set_header X-Forwarded-For $remote_addr;
			proxy_set_header X-Forwarded-Proto $scheme;
			proxy_set_header X-Forwarded-Host $http_host;`},
	haproxy: {"frontend front", `frontend front
	http-request set-header X-Real-IP %[src]
	http-request set-header X-Forwarded-For %[src]
	http-request set-header X-Forwarded-Proto http
	http-request set-header X-Forwarded-Host %[req.hdr(host)]`},
}

// contenders returns kzfast, the peers as installed, and the peers that limit the rate of new clients once they are tuned.
func contenders(clients int) []*contender {
	with := func(name string, p proxy, section, setting string) *contender {
		backend := backendSpec{program: node, queue: nodeQueue, login: *drillLogin}
		return &contender{load.StormProxy{Name: name, Setting: setting}, cell{proxy: p, clients: clients, backend: backend, peerEdits: forwardingEdits[p]}, section}
	}
	return []*contender{
		with("kzfast", httpProxy, "", ""),
		with("nginx", nginx, "", ""),
		with("HAProxy", haproxy, "", ""),
		with("nginx", nginx, "http {", fmt.Sprintf("limit_req_zone $server_port zone=all:1m rate=${RATE}r/s; limit_req zone=all burst=%d;", clients)),
		with("HAProxy", haproxy, "frontend front", "rate-limit sessions ${RATE}"),
	}
}

// tune sets the number of new clients a second for the contenders that have a setting.
func tune(all []*contender, rate int) {
	for _, c := range all {
		if c.Setting != "" {
			c.cell.peerEdits = append([]string{c.section, c.section + "\n\t" + strings.ReplaceAll(c.Setting, "${RATE}", harness.Itoa(rate))}, forwardingEdits[c.cell.proxy]...)
		}
	}
}

// TestBenchRow plays the rounds. A machine's speed drifts, so the peers are tuned for the backend's limit at first, and then
// for the best time of the previous round.
func TestBenchRow(t *testing.T) {
	if *benchRow == "" {
		t.Skip("the row runs by make bench")
	}
	*harness.Install = true // fetches the backend's npm packages, if they are missing
	harness.Need(t, harness.NodeModules)
	if *drillRounds == 0 {
		return
	}
	putInPath(t, "nginx", *benchNginx)
	putInPath(t, "haproxy", *benchHAProxy)
	step := func(name string, f func(*testing.T)) {
		var done bool
		if !t.Run(name, func(t *testing.T) { f(t); done = true }) || !done {
			t.Fatalf("%s failed or was skipped", name)
		}
	}
	storms := load.Storms{Clients: *drillClients, Login: *drillLogin, Cutoff: benchCutoff}
	all := contenders(storms.Clients)
	step("limit", func(t *testing.T) { storms.Limit = limitSideBySide(t, all) })
	best := storms.Limit.Seconds()
	for round := range *drillRounds {
		storms.Rates = append(storms.Rates, int(tunedMargin*float64(storms.Clients)/best))
		tune(all, storms.Rates[round])
		step(fmt.Sprintf("round=%d", round+1), func(t *testing.T) { playSideBySide(t, all, round, benchCutoff) })
		if best = all[0].Seconds[round]; best >= benchCutoff.Seconds() {
			t.Fatalf("kzfast's clients were not back after %v", benchCutoff)
		}
		for _, c := range all {
			best = min(best, c.Seconds[round])
		}
	}
	for _, c := range all {
		storms.Proxies = append(storms.Proxies, c.StormProxy)
	}
	if err := os.WriteFile(*benchRow, []byte(toJSON(t, storms)), 0o644); err != nil {
		t.Fatal(err)
	}
}

// putInPath makes program the one that the test finds under name.
func putInPath(t *testing.T, name, program string) {
	t.Helper()
	dir := t.TempDir()
	path, err := exec.LookPath(program)
	if err == nil {
		err = os.Symlink(path, filepath.Join(dir, name))
	}
	if err != nil {
		t.Fatal(err)
	}
	t.Setenv("PATH", dir+":"+os.Getenv("PATH"))
}

// limitSideBySide returns the median limit of the contenders' backends, while all are at work as they are in a round.
func limitSideBySide(t *testing.T, all []*contender) time.Duration {
	var sites []*site
	for _, c := range all {
		s := newSite(t, c.cell)
		files := s.backendFiles()
		closeAll(s.populate()) // warms Node up, as in a round
		harness.Eventually(t, harness.Patience, func() bool { return s.backendFiles() <= files+bystanderCount }, "the backend keeps closed connections")
		sites = append(sites, s)
	}
	limits := make(harness.Spread, len(sites))
	var measuring sync.WaitGroup
	for i, s := range sites {
		measuring.Go(func() { limits[i] = s.measureLimit() })
	}
	measuring.Wait()
	t.Log("the backends need", []time.Duration(limits))
	return limits.At(0.5)
}

// playSideBySide adds one storm to each contender. The storms mostly sleep, so they overlap. What needs the CPU does not:
// all sites are set up before the first storm and checked after the last, and the clients arrive in turns, in rotating order.
func playSideBySide(t *testing.T, all []*contender, round int, cutoff time.Duration) {
	sites, crowds, began := make([]*site, len(all)), make([]*crowd, len(all)), make([]time.Time, len(all))
	for i, c := range all {
		sites[i] = newSite(t, c.cell)
		crowds[i] = sites[i].newCrowd(sites[i].populate())
	}
	for turn := range all {
		i := (round + turn) % len(all)
		began[i] = sites[i].trigger()
		time.Sleep(3 * firstBackoff)
	}
	isBack := func(i int) bool { return crowds[i].back.Load() == int64(sites[i].clients) }
	for i, c := range all {
		for !isBack(i) && time.Since(began[i]) < cutoff {
			time.Sleep(100 * time.Millisecond)
		}
		took := cutoff
		crowds[i].mu.Lock()
		if isBack(i) {
			took = min(took, crowds[i].last.Sub(began[i]))
		}
		c.Seconds, c.Failed = append(c.Seconds, took.Seconds()), c.Failed+len(crowds[i].failures)
		crowds[i].mu.Unlock()
		t.Logf("%s %s: %d clients back, %s", c.Name, c.Setting, crowds[i].back.Load(), harness.Seconds(took))
	}
	for i, s := range sites {
		if !isBack(i) {
			s.killGroup(s.survivors[0]) // ends the attempts that still wait
		} else if n := s.countConnected(crowds[i].sockets); n < s.clients {
			t.Errorf("%s kept %d of %d clients", all[i].Name, n, s.clients)
		}
	}
}

// At one client a second, a tuned peer cannot finish before the cutoff, however fast or slow the machine is.
func TestTunedPeersLimitTheRate(t *testing.T) {
	t.Parallel()
	const cutoff = 2 * time.Second
	tuned := contenders(30)[3:]
	tune(tuned, 1)
	playSideBySide(t, tuned, 0, cutoff)
	for _, c := range tuned {
		if c.Seconds[0] != cutoff.Seconds() {
			t.Errorf("%s with %q let all clients in within %.1f s", c.Name, c.Setting, c.Seconds[0])
		}
	}
}
