//go:build linux

package operations

import (
	"errors"
	"flag"
	"fmt"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/kzfast/kzfast/e2e/harness"
	"github.com/kzfast/kzfast/internal/util/memory"
)

var (
	memoryLimit   = flag.Int64("memory.limit", 20, "MiB of the control group in TestMemberLivesAtItsMemoryLimit")
	memoryClients = flag.Int("memory.clients", 0, "clients with which TestMemoryPerClient measures, such as 8000; 0 skips it")
)

// Half-sent messages fill the heap of one member. It sends clients on until they have gone.
func TestMemberFullOfBuffersSendsClientsOn(t *testing.T) {
	t.Parallel()
	harness.UsePlainBuild(t)
	f := harness.NewFleet(t, harness.FleetSpec{Members: 2, Env: []string{"GOMEMLIMIT=32MiB"}, Extra: func(m *harness.Member) []harness.ServiceElement {
		// To repeat a message, echo has to hold it until it is complete.
		return []harness.ServiceElement{{Name: "twice", Type: "echo", Accepts: []string{m.URI() + "-twice"}, Properties: []harness.Setting{{Name: "repeat", Text: "2"}}}}
	}})
	f.Start()
	m, other := f.Members[0], f.Members[1]

	var clients []*harness.WSConn
	part := make([]byte, 60_000)
	harness.Eventually(t, harness.Patience, func() bool {
		for range 10 {
			c, err := harness.Open(harness.Plain, m.Addr(), m.URI()+"-twice")
			if err != nil {
				break
			}
			c.Fragment(harness.OpBinary, part)
			clients = append(clients, c)
		}
		return strings.Contains(m.Text(0), "memory is full")
	}, "the member does not become full")

	wantFull(t, m, harness.Plain, "GOMEMLIMIT")
	f.Targets(m.Addr(), other)
	for _, c := range clients {
		_ = c.Close()
	}
	wantRoom(t, m, harness.Plain)
	f.Targets(m.Addr(), m, other)
}

// wantFull checks what operators and clients see of a member that is out of memory.
func wantFull(t *testing.T, m *harness.Member, dial harness.Dialer, source string) {
	t.Helper()
	m.WantReady("", http.StatusServiceUnavailable)
	m.WantAlarm(t, "memory_scarce", "accepts no new clients", source)
	harness.Eventually(t, harness.Patience, func() bool {
		if c, err := harness.Open(dial, m.Addr(), m.URI()); err == nil {
			_ = c.Close()
		}
		return strings.Contains(m.Says("refusals"), "the memory limit")
	}, "no refusal is listed")
	m.WaitFor("client refused", 0, harness.Patience)
}

func wantRoom(t *testing.T, m *harness.Member, dial harness.Dialer) {
	t.Helper()
	m.WantReady("", http.StatusOK)
	m.WantNoAlarm(t, "memory_scarce")
	c, err := harness.Open(dial, m.Addr(), m.URI())
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = c.Close() }()
	if err := c.Echo("again"); err != nil {
		t.Error(err)
	}
}

// A member in a control group gets three times the clients that fit.
//
//ci:slow
func TestMemberLivesAtItsMemoryLimit(t *testing.T) { // not parallel: its clients would starve the other tests' servers
	harness.UsePlainBuild(t)
	for name, secure := range map[string]bool{"plain": false, "TLS": true} {
		t.Run(name, func(t *testing.T) {
			limit := *memoryLimit << 20
			group := newControlGroup(t, limit)
			m, dial := startInGroup(t, group, secure, nil)

			// A collection may lower the usage before the client sees its refusal, so this is the peak until then.
			var atRefusal atomic.Int64
			clients, tried := openMany(dial, m, m.URI(), func(tried, served int) bool { return tried < 3*served+1000 && !m.Ended() },
				func(error) { atRefusal.CompareAndSwap(0, group.read(t, "peak")) })
			if m.Ended() {
				t.Fatalf("the member has ended with %d clients", len(clients))
			}
			if !strings.Contains(m.Text(0), "memory is full") && strings.Contains(m.Text(0), fmt.Sprintf(" connections=%d ", len(clients))) {
				t.Skipf("the limit of open files is reached first, with %d clients", len(clients))
			}
			t.Logf("%d of %d clients are served in %d MiB; the first refusal came at %d %%, the peak was %d %%",
				len(clients), tried, *memoryLimit, 100*atRefusal.Load()/limit, 100*group.read(t, "peak")/limit)
			if want := limit * 7 / 10; atRefusal.Load() < want {
				t.Errorf("the first refusal came at %d of %d bytes, want at least %d", atRefusal.Load(), limit, want)
			}

			wantFull(t, m, dial, "control group")
			for _, c := range clients {
				if err := c.Send(harness.OpText, []byte("still here")); err != nil {
					t.Fatal(err)
				}
			}
			for _, c := range clients {
				_ = c.SetReadDeadline(harness.Deadline())
				if _, err := c.Next(); err != nil {
					t.Fatal(err)
				}
			}
			closeAll(clients)
			wantRoom(t, m, dial)
		})
	}
}

// TestMemoryPerClient measures the figures of internal/util/memory/cost.go. It opens half of the clients
// first, so that what a member needs only once is not counted.
func TestMemoryPerClient(t *testing.T) {
	harness.UsePlainBuild(t)
	if *memoryClients == 0 {
		t.Skip("a measurement: set -memory.clients")
	}
	for name, kind := range map[string]memory.Client{"plain": {}, "TLS": {TLS: true}, "proxied": {Proxied: true}} {
		t.Run(name, func(t *testing.T) {
			group := newControlGroup(t, 4<<30)
			backend := silentBackend(t)
			m, dial := startInGroup(t, group, kind.TLS, func(m *harness.Member) []harness.ServiceElement {
				return []harness.ServiceElement{{Name: "proxy", Type: "proxy", Accepts: []string{m.URI() + "-proxy"}, Connects: []string{"tcp://" + backend}}}
			})
			uri, half := m.URI(), *memoryClients/2
			if kind.Proxied {
				uri += "-proxy"
			}
			var added int64
			add := func() (process, kernel int64) {
				clients, _ := openMany(dial, m, uri, func(tried, served int) bool { return served < half && tried < 2*half }, func(err error) { t.Error(err) })
				added = int64(len(clients))
				t.Cleanup(func() { closeAll(clients) })
				time.Sleep(12 * time.Second) // an idle member returns memory after two periods of 5 s
				return m.Resident(), group.read(t, "kernel")
			}
			t.Logf("without clients: %d MiB resident", m.Resident()>>20)
			process0, kernel0 := add()
			process1, kernel1 := add()
			process, kernel := (process1-process0)/added, (kernel1-kernel0)/added
			t.Logf("bytes for a client: %d in the process, %d in the kernel", process, kernel)
			if process > kind.ProcessBytes()*5/4 || kernel > kind.KernelBytes() { // not every kernel charges all of a socket to the group
				t.Errorf("cost.go says %d and %d", kind.ProcessBytes(), kind.KernelBytes())
			}
		})
	}
}

// silentBackend returns the address of a server that holds its connections until the test ends.
func silentBackend(t *testing.T) string {
	t.Helper()
	l, err := net.Listen("tcp4", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	var accepting sync.WaitGroup
	accepting.Go(func() {
		var held []net.Conn
		for c, err := l.Accept(); err == nil; c, err = l.Accept() {
			held = append(held, c)
		}
		for _, c := range held {
			_ = c.Close()
		}
	})
	t.Cleanup(func() {
		_ = l.Close()
		accepting.Wait()
	})
	return l.Addr().String()
}

func startInGroup(t *testing.T, g controlGroup, secure bool, extra func(*harness.Member) []harness.ServiceElement) (*harness.Member, harness.Dialer) {
	t.Helper()
	f := harness.NewFleet(t, harness.FleetSpec{Members: 1, Env: []string{"GOMEMLIMIT="}, Extra: extra, Shell: "echo $$ > " + g.dir + "/cgroup.procs &&"})
	m, dial := f.Members[0], harness.Dialer(harness.Plain)
	if secure {
		store, authority := harness.MakeCertificate(t, m.IP)
		f.Spec.TLS, m.Conf.Store, dial = true, store, harness.DialerOverTLS(t, authority)
	}
	m.Conf.Cluster, m.Conf.Services = nil, []harness.ServiceElement{{Name: "echo", Type: "echo", Accepts: []string{m.URI()}}}
	if extra != nil {
		m.Conf.Services = append(m.Conf.Services, extra(m)...)
	}
	m.Start()
	return m, dial
}

// openMany has clients connect, 64 at a time, while more reports true.
func openMany(dial harness.Dialer, m *harness.Member, uri string, more func(tried, served int) bool, refused func(error)) (served []*harness.WSConn, tried int) {
	var mu sync.Mutex
	var all sync.WaitGroup
	next := func() bool {
		mu.Lock()
		defer mu.Unlock()
		if !more(tried, len(served)) {
			return false
		}
		tried++
		return true
	}
	for range 64 {
		all.Go(func() {
			for next() {
				c, err := harness.Open(dial, m.Addr(), uri)
				var status *harness.Refusal
				switch {
				case err == nil:
					mu.Lock()
					served = append(served, c)
					mu.Unlock()
				case errors.As(err, &status), strings.Contains(m.Text(0), "limit reached"): // else a timeout on a busy machine
					refused(err)
				}
			}
		})
	}
	all.Wait()
	return served, tried
}

func closeAll(clients []*harness.WSConn) {
	for _, c := range clients {
		_ = c.Close()
	}
}

// A controlGroup has a memory limit that the kernel enforces.
type controlGroup struct {
	dir   string
	files map[string]string // by what they hold
}

var groupsMade atomic.Int64

// newControlGroup makes a group below that of the test, whose limits therefore still hold.
func newControlGroup(t *testing.T, limit int64) controlGroup {
	t.Helper()
	var g controlGroup
	for line := range strings.Lines(string(harness.ReadFile(t, "/proc/self/cgroup"))) {
		fields := strings.SplitN(strings.TrimSpace(line), ":", 3)
		switch {
		case fields[1] == "memory":
			g = controlGroup{"/sys/fs/cgroup/memory" + fields[2], map[string]string{
				"limit": "memory.limit_in_bytes", "peak": "memory.max_usage_in_bytes", "kernel": "memory.kmem.usage_in_bytes",
			}}
		case fields[0] == "0" && g.dir == "":
			g = controlGroup{"/sys/fs/cgroup" + fields[2], map[string]string{"limit": "memory.max", "peak": "memory.peak"}}
		}
	}
	if g.dir == "" {
		t.Skip("this system has no control groups")
	}
	g.dir = filepath.Join(g.dir, fmt.Sprintf("kzfast-test-%d-%d", os.Getpid(), groupsMade.Add(1)))
	if err := os.Mkdir(g.dir, 0o755); err != nil {
		t.Skipf("it takes root to make a control group: %v", err)
	}
	t.Cleanup(func() {
		harness.Eventually(t, harness.Patience, func() bool { return os.Remove(g.dir) == nil }, "%s cannot be removed", g.dir)
	})
	if _, err := os.Stat(filepath.Join(g.dir, g.files["peak"])); err != nil {
		t.Skipf("a new control group has no memory controller that reports its peak: %v", err)
	}
	if err := os.WriteFile(filepath.Join(g.dir, g.files["limit"]), fmt.Append(nil, limit), 0o644); err != nil {
		t.Fatal(err)
	}
	return g
}

// read returns a figure in bytes. Version 2 has those without a file of their own in memory.stat.
func (g controlGroup) read(t *testing.T, what string) (n int64) {
	file, prefix := g.files[what], ""
	if file == "" {
		file, prefix = "memory.stat", "\n"+what+" "
	}
	text, err := os.ReadFile(filepath.Join(g.dir, file))
	if err == nil {
		_, figure, _ := strings.Cut(string(text), prefix)
		_, err = fmt.Sscan(figure, &n)
	}
	if err != nil {
		t.Errorf("%s of %s: %v", what, g.dir, err)
	}
	return n
}
