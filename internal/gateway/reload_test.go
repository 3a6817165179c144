package gateway

import (
	"bufio"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/netip"
	"runtime"
	"strings"
	"sync/atomic"
	"testing"
	"weak"

	"github.com/kzfast/kzfast/conf"
	"github.com/kzfast/kzfast/internal/admin/api"
	"github.com/kzfast/kzfast/internal/gateway/operators/process"
	"github.com/kzfast/kzfast/internal/gateway/reload"
	wire "github.com/kzfast/kzfast/internal/gateway/reload/upgrade/gateway"
	"github.com/kzfast/kzfast/internal/snapshot/formats"
	"github.com/kzfast/kzfast/internal/testutil/freeport"
	"github.com/kzfast/kzfast/internal/testutil/testkit"
	"github.com/kzfast/kzfast/internal/util/resolver"
	"github.com/kzfast/kzfast/wsproto"
)

// A reloading is a gateway whose configuration a test changes.
type reloading struct {
	*Gateway
	t    *testing.T
	last api.Reload
}

func startReloading(t *testing.T, body string) *reloading {
	t.Helper()
	return startReloadingWith(t, body, Options{})
}

func startReloadingWith(t *testing.T, body string, o Options) *reloading {
	t.Helper()
	r := &reloading{t: t}
	o.Logger, o.Reloaded = testLogger(t), func(v api.Reload) { r.last = v }
	g, err := New(load(t, body), o)
	if err == nil {
		err = g.Start(t.Context())
	}
	if err != nil {
		t.Fatal(err)
	}
	r.Gateway = g
	t.Cleanup(func() { stopGateway(t, r.Gateway) })
	return r
}

func (r *reloading) prepare(body string) *Reload {
	r.t.Helper()
	next, err := r.Prepare(load(r.t, body), r.log, nil)
	if err != nil {
		r.t.Fatal(err)
	}
	return next
}

func (r *reloading) reload(body string) {
	r.t.Helper()
	r.commit(load(r.t, body))
}

func (r *reloading) commit(cfg *conf.Config) {
	r.t.Helper()
	next, err := r.Prepare(cfg, r.log, nil)
	if err != nil {
		r.t.Fatal(err)
	}
	if why := next.Obstacle(); why != "" {
		r.t.Fatal(why)
	}
	g, err := next.Commit(r.last.Number + 1)
	if err != nil {
		r.t.Fatal(err)
	}
	r.Gateway = g
}

func serviceXML(name, kind, accept, more string) string {
	return fmt.Sprintf("<service><name>%s</name><accept>%s</accept>%s<type>%s</type></service>", name, accept, more, kind)
}

func localAddr(t *testing.T) string { return hostPort("127.0.0.1", freeport.New(t)) }

// namedSite responds with its name. At /slow it sends that, and the rest when release is closed.
func namedSite(t *testing.T, name string, release <-chan struct{}) string {
	s := freeport.NewServer(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		_, _ = io.WriteString(w, name)
		if r.URL.Path == "/slow" {
			_ = http.NewResponseController(w).Flush()
			select {
			case <-release:
				_, _ = io.WriteString(w, " ends")
			case <-r.Context().Done():
			}
		}
	}))
	t.Cleanup(s.Close)
	return "<connect>" + s.URL + "/</connect>"
}

// fetcher returns a function that requests a path over one connection, which it never replaces.
func fetcher(t *testing.T, addr string) func(path string) (string, error) {
	c, err := net.Dial("tcp", addr)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = c.Close() })
	in := bufio.NewReader(c)
	return func(path string) (string, error) {
		if _, err := fmt.Fprintf(c, "GET %s HTTP/1.1\r\nHost: %s\r\n\r\n", path, addr); err != nil {
			return "", err
		}
		r, err := http.ReadResponse(in, nil)
		if err != nil {
			return "", err
		}
		defer r.Body.Close()
		text, err := io.ReadAll(r.Body)
		return string(text), err
	}
}

func TestRequestFinishesWhereItBeganAndTheNextFollowsTheReload(t *testing.T) {
	t.Parallel()
	at, release := localAddr(t), make(chan struct{})
	site := func(name string) string {
		return serviceXML("site", "http.proxy", "http://"+at+"/", namedSite(t, name, release))
	}
	g := startReloading(t, site("old"))
	fetch, done := fetcher(t, at), make(chan string)
	go func() {
		text, err := fetch("/slow")
		done <- fmt.Sprint(text, ", ", err)
	}()
	eventually(t, "the request is a session", func() bool { return g.Sessions() == 1 })
	g.reload(site("second"))
	g.reload(site("third"))
	if n := g.Sessions(); n != 1 {
		t.Errorf("a drain would wait for %d requests, want 1", n)
	}
	close(release)
	if got := <-done; got != "old ends, <nil>" {
		t.Errorf("the request in flight got %q", got)
	}
	if text, err := fetch("/"); text != "third" {
		t.Errorf("the next request got %q, %v", text, err)
	}
	eventually(t, "no session is left", func() bool { return g.Sessions() == 0 })
}

func TestRequestOfRemovedServiceIsAbortedAtTheDrainTimeout(t *testing.T) {
	t.Parallel()
	at := localAddr(t)
	rest := serviceXML("echo", "echo", "ws://"+at+"/echo", "") + "<kz:gateway><kz:drain.timeout>1 s</kz:drain.timeout></kz:gateway>"
	g := startReloading(t, serviceXML("site", "http.proxy", "http://"+at+"/", namedSite(t, "old", nil))+rest)
	fetch, done := fetcher(t, at), make(chan error)
	go func() {
		_, err := fetch("/slow")
		done <- err
	}()
	eventually(t, "the request is a session", func() bool { return g.Sessions() == 1 })
	g.reload(rest)
	if n := g.last.Closed[reload.ServiceRemoved.Reason]; n != 1 {
		t.Errorf("reported %v", g.last.Closed)
	}
	if err := <-done; err == nil {
		t.Error("the aborted response looks complete")
	}
}

func TestReloadThatCannotBindChangesNothing(t *testing.T) {
	t.Parallel()
	at, free := localAddr(t), localAddr(t)
	taken, err := net.Listen("tcp", freeport.At(t, "127.0.0.1"))
	if err != nil {
		t.Fatal(err)
	}
	defer taken.Close()
	echo := serviceXML("echo", "echo", "ws://"+at+"/echo", "")
	g := startReloading(t, echo)
	c := mustEcho(t, "127.0.0.1", "ws://"+at+"/echo")
	next := g.prepare(serviceXML("a", "echo", "ws://"+free+"/", "") + serviceXML("b", "echo", "ws://"+taken.Addr().String()+"/", ""))
	if _, err := next.DryRun(t.Context()); err == nil {
		t.Error("the dry run misses the port that is taken")
	}
	if _, err := next.Commit(1); err == nil {
		t.Fatal("reloaded")
	}
	echoes(t, c, "still here")
	mustEcho(t, "127.0.0.1", "ws://"+at+"/echo")
	g.reload(echo + serviceXML("a", "echo", "ws://"+free+"/", "")) // the failed reload has released that port
	mustEcho(t, "127.0.0.1", "ws://"+free+"/")
}

func TestConnectionsFollowAnAddressThatBecomesAWildcard(t *testing.T) {
	t.Parallel()
	port := freeport.New(t)
	at := hostPort("127.0.0.1", port)
	site := func(name, bind string) string {
		return strings.Replace(serviceXML("site", "http.proxy", "http://"+at+"/", namedSite(t, name, nil)), "</service>",
			"<accept-options><http.bind>"+hostPort(bind, port)+"</http.bind></accept-options></service>", 1)
	}
	g := startReloading(t, site("0", "127.0.0.1"))
	fetch := fetcher(t, at)
	for i, bind := range []string{"127.0.0.1", "0.0.0.0", "127.0.0.1"} {
		name := fmt.Sprint(i + 1)
		g.reload(site(name, bind))
		for _, f := range []func(string) (string, error){fetch, fetcher(t, at)} {
			if text, err := f("/"); text != name {
				t.Fatalf("bound to %s: got %q, %v", bind, text, err)
			}
		}
	}
	g.reload(serviceXML("echo", "echo", "ws://"+localAddr(t)+"/", ""))
	if text, err := fetch("/"); err == nil {
		t.Errorf("a connection to an address that is gone got %q", text)
	}
}

func TestBackendLimitHoldsAcrossGenerations(t *testing.T) {
	t.Parallel()
	var open, most atomic.Int32
	release := make(chan struct{})
	backend := freeport.NewServer(t, http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/work" {
			if n := open.Add(1); n > most.Load() {
				most.Store(n)
			}
			<-release
			open.Add(-1)
		}
	}))
	defer backend.Close()
	at := localAddr(t)
	config := strings.Replace(serviceXML("site", "http.proxy", "http://"+at+"/", "<connect>"+backend.URL+"/</connect>"), "</service>",
		"<properties><kz:connect.maximum>1</kz:connect.maximum></properties></service>", 1)
	g := startReloading(t, config)
	const requests = 6
	done := make(chan error, requests)
	for i := range requests {
		fetch := fetcher(t, at)
		go func() {
			_, err := fetch("/work")
			done <- err
		}()
		eventually(t, "the request waits", func() bool { return g.Sessions() == i+1 })
		if i%2 == 1 && i < requests-1 {
			g.reload(config)
		}
	}
	for range requests {
		release <- struct{}{}
		if err := <-done; err != nil {
			t.Error(err)
		}
	}
	if most.Load() != 1 {
		t.Errorf("the backend had %d requests at once", most.Load())
	}
}

func TestClientsMoveInSlicesAndTheDryRunAgrees(t *testing.T) {
	t.Parallel()
	at := localAddr(t)
	kept := serviceXML("kept", "echo", "ws://"+at+"/kept", "") + "<kz:gateway><kz:loops>1</kz:loops></kz:gateway>"
	g := startReloading(t, serviceXML("gone", "echo", "ws://"+at+"/gone", "")+kept)
	gone, last := mustEcho(t, "127.0.0.1", "ws://"+at+"/gone"), mustEcho(t, "127.0.0.1", "ws://"+at+"/kept")
	const clients = 300 // more than one turn moves
	for range clients - 1 {
		mustEcho(t, "127.0.0.1", "ws://"+at+"/kept")
	}
	smaller := strings.Replace(kept, "</service>", "<accept-options><ws.maximum.message.size>8</ws.maximum.message.size></accept-options></service>", 1)
	dry := g.prepare(smaller)
	f, err := dry.DryRun(t.Context())
	dry.Discard()
	if err != nil || f.Method != api.InPlace || f.Services[0].Closed[0].Count != 1 || f.Services[1].Kept != clients {
		t.Fatalf("forecast %+v, %v", f, err)
	}
	g.reload(smaller)
	if g.last.Kept != clients || g.last.Closed[reload.ServiceRemoved.Reason] != 1 || g.Sessions() != clients {
		t.Errorf("%d sessions after %+v", g.Sessions(), g.last)
	}
	if code := closed(t, gone); code != wsproto.CodeGoingAway {
		t.Errorf("the client of the removed service got %d", code)
	}
	echoes(t, last, "short")
	write(t, last, "longer than the new limit")
	if code := closed(t, last); code != wsproto.CodeTooBig {
		t.Errorf("got %d, want the new limit to apply", code)
	}
}

func TestChangesThatNeedANewProcessAreNamed(t *testing.T) {
	t.Parallel()
	echo := serviceXML("echo", "echo", "ws://"+localAddr(t)+"/", "")
	settings := func(s string) string { return echo + "<kz:gateway>" + s + "</kz:gateway>" }
	g := startReloading(t, echo)
	for config, want := range map[string]string{
		settings("<kz:drain.timeout>5 s</kz:drain.timeout><kz:maximum.connections>99</kz:maximum.connections>"): "",
		settings("<kz:loops>99</kz:loops>"):                               "<kz:loops> has changed",
		settings("<kz:send.timeout>9 s</kz:send.timeout>"):                "<kz:send.timeout> has changed",
		settings("<kz:probe.listen>127.0.0.1:9</kz:probe.listen>"):        "<kz:probe.listen> has changed",
		echo + clusterOf("127.0.0.1", freeport.New(t), "", "127.0.0.1:9"): "<cluster> has changed",
	} {
		next := g.prepare(config)
		if got := next.Obstacle(); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
		next.Discard()
	}
}

func countFiles(t *testing.T) int {
	n := process.CountOpenFiles()
	if n == 0 {
		t.Skip("no /dev/fd to count open files by")
	}
	return n
}

// It runs alone, as it counts the goroutines and files of the process.
func TestOldGenerationsAreFreed(t *testing.T) {
	testkit.Slow(t)
	at, backend := localAddr(t), localAddr(t)
	start(t, serviceXML("backend", "echo", "ws://"+backend+"/", ""))
	to := "<connect>ws://" + backend + "/</connect>"
	config := serviceXML("echo", "echo", "ws://"+at+"/echo", "") + serviceXML("proxy", "proxy", "ws://"+at+"/proxy", to) +
		serviceXML("feed", "broadcast", "ws://"+at+"/feed", to) + serviceXML("web", "http.proxy", "http://"+at+"/web/", "<connect>http://"+backend+"/</connect>") +
		serviceXML("udp", "echo", "udp://"+localAddr(t), "") +
		balanced("127.0.0.1", freeport.New(t), "balanced") + clusterOf("127.0.0.1", freeport.New(t), "", "127.0.0.1:9")
	g := startReloading(t, config)
	if _, err := dialAs(t, "127.0.0.1", "ws://"+at+"/feed"); err != nil {
		t.Fatal(err)
	}
	var generations []weak.Pointer[Gateway]
	var configs []weak.Pointer[conf.Config]
	reloadAndWait := func(times int) (goroutines, files int) {
		for range times {
			generations = append(generations, weak.Make(g.Gateway))
			configs = append(configs, weak.Make(g.cfg))
			g.reload(config)
		}
		eventually(t, "the collector has freed all old generations", func() bool {
			runtime.GC()
			for i, old := range generations {
				if old.Value() != nil || configs[i].Value() != nil {
					return false
				}
			}
			return true
		})
		return runtime.NumGoroutine(), countFiles(t)
	}
	var check []func()
	for _, path := range []string{"/echo", "/proxy", "/web/"} {
		c := mustEcho(t, "127.0.0.1", "ws://"+at+path)
		check = append(check, func() { echoes(t, c, path) })
	}
	goroutines, files := reloadAndWait(1)
	reloadAndWait(50)
	eventually(t, "goroutines and files are as after the first reload", func() bool {
		return runtime.NumGoroutine() <= goroutines && countFiles(t) <= files
	})
	for _, stillEchoes := range check {
		stillEchoes()
	}
}

func TestReloadDuringADNSOutageKeepsBackendAddresses(t *testing.T) {
	t.Parallel()
	known := []resolver.KeptName{{Host: "nowhere.invalid", Addrs: []netip.Addr{netip.MustParseAddr("127.0.0.1")}}}
	for name, succeed := range map[string]func(t *testing.T, body string){
		"in the process": func(t *testing.T, body string) {
			r := startReloading(t, body)
			r.dial.Names.Restore(known)
			r.reload(body)
		},
		"from a snapshot": func(t *testing.T, body string) {
			old := wire.State{Format: int(formats.State.Writes), Background: encoded(t, &wire.Background{})}
			old.Members.Names = known
			startReloadingWith(t, body, Options{Snapshot: encoded(t, &old), Commit: func() {}})
		},
	} {
		t.Run(name, func(t *testing.T) {
			at := freeport.At(t, "127.0.0.1")
			connect := strings.Replace(namedSite(t, "shop", nil), "127.0.0.1", "nowhere.invalid", 1)
			succeed(t, "<service><name>shop</name><accept>http://"+at+"/</accept>"+connect+"<type>http.proxy</type></service>")
			if got, err := fetcher(t, at)("/"); got != "shop" {
				t.Errorf("got %q, %v", got, err)
			}
		})
	}
}
