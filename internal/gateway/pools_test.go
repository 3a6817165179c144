package gateway

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/kzfast/kzfast/client"
	"github.com/kzfast/kzfast/internal/admin/api"
	"github.com/kzfast/kzfast/internal/testutil/freeport"
	"github.com/kzfast/kzfast/internal/testutil/testkit"
	"github.com/kzfast/kzfast/internal/util/resolver"
)

const (
	poolURI       = "pool://app"
	takesTurns    = "<kz:connect.policy>round-robin</kz:connect.policy>"
	setsOwnCookie = "<kz:connect.cookie>route</kz:connect.cookie>"
)

// poolXML declares the pool app.
func poolXML(options string, backends ...*chatServer) string {
	var connects string
	for _, b := range backends {
		connects += "<connect>" + httpProxyKind.uri(b) + "</connect>"
	}
	return "<kz:pool><name>app</name>" + connects + options + "</kz:pool>"
}

// onPool returns a service that has its name as the path of its accept and of its connect to the pool app.
func (k proxyKind) onPool(name, at, options string) string {
	return fmt.Sprintf("<service><name>%[1]s</name><accept>%[2]s://%[3]s/%[1]s/</accept><connect>%[4]s/%[1]s/</connect><type>%[5]s</type>%[6]s</service>",
		name, k.scheme, at, poolURI, k.name, options)
}

// alone is like onPool, but the service has its own connects.
func (k proxyKind) alone(name, at, options string, backends ...*chatServer) string {
	var connects string
	for _, b := range backends {
		connects += "<connect>" + k.uri(b) + name + "/</connect>"
	}
	return strings.Replace(k.onPool(name, at, options), "<connect>"+poolURI+"/"+name+"/</connect>", connects, 1)
}

// newReplica returns a backend that responds to requests with its name and the path. At a path that ends in /stream, it
// then waits for the client to leave.
func newReplica(t *testing.T, name string) *chatServer {
	return newChatServerWith(t, name, func(w http.ResponseWriter, r *http.Request) {
		_, _ = fmt.Fprintln(w, name, r.URL.Path)
		if strings.HasSuffix(r.URL.Path, "/stream") {
			_ = http.NewResponseController(w).Flush()
			<-r.Context().Done()
		}
	})
}

// firstLine returns the first line of a response, which stays open until the test ends, and the cookie that it sets.
func firstLine(t *testing.T, url, cookie string) (line, setCookie string) {
	t.Helper()
	req := testkit.Must(http.NewRequestWithContext(t.Context(), http.MethodGet, url, http.NoBody))
	req.Close = true
	req.Header.Set("Cookie", cookie)
	res, err := http.DefaultTransport.RoundTrip(req)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = res.Body.Close() })
	line, _ = bufio.NewReader(res.Body).ReadString('\n')
	setCookie, _, _ = strings.Cut(res.Header.Get("Set-Cookie"), ";")
	return strings.TrimSpace(line), setCookie
}

func TestElevenServicesOnAPoolSendTheHealthChecksOfOne(t *testing.T) {
	t.Parallel()
	var checks atomic.Int64
	at, backend := localAddr(t), newChatServerWith(t, "one", func(_ http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/health" {
			checks.Add(1)
		}
	})
	config := poolXML(properties(probesHealth, "<kz:connect.probe.interval>10 min</kz:connect.probe.interval>"), backend)
	for i := range 11 {
		config += proxyKinds[i%2].onPool(fmt.Sprint("s", i), at, "")
	}
	g := startReloading(t, config)
	g.wants(t, scraped{"upstream_heartbeats_total " + poolURI + " " + httpProxyKind.uri(backend) + " ok": 1})
	for i := range 11 {
		reply, _ := chat(t, at, fmt.Sprint("s", i))
		wantReply(t, reply, "one  hi")
	}
	if n, series := checks.Load(), g.countSeries("upstream_up "); n != 1 || series != 1 {
		t.Errorf("%d health checks and %d series, want one of each", n, series)
	}
	g.wants(t, scraped{"upstream_connections " + poolURI + " " + httpProxyKind.uri(backend): 11})
}

func TestLimitOfAPoolCountsTheClientsOfAllItsServices(t *testing.T) {
	t.Parallel()
	var arrived atomic.Int64
	release := make(chan struct{})
	at, backend := localAddr(t), newChatServerWith(t, "one", func(w http.ResponseWriter, r *http.Request) {
		arrived.Add(1)
		select {
		case <-release:
			_, _ = io.WriteString(w, r.URL.Path)
		case <-r.Context().Done():
		}
	})
	config := poolXML(properties("<kz:connect.maximum>2</kz:connect.maximum>"), backend)
	for _, name := range []string{"a", "b", "c"} {
		config += httpProxyKind.onPool(name, at, "")
	}
	g := startReloading(t, config)
	var clients sync.WaitGroup
	for _, path := range []string{"/a/1", "/a/2", "/b/1", "/b/2", "/c/1", "/c/2"} {
		clients.Go(func() {
			if got, _ := firstLine(t, "http://"+at+path, ""); got != path {
				t.Errorf("%s: got %q", path, got)
			}
		})
	}
	g.wants(t, scraped{"upstream_waiting " + poolURI: 4})
	eventually(t, "two requests at the backend", func() bool { return arrived.Load() == 2 })
	close(release)
	clients.Wait()
}

func TestCookieOfAPoolKeepsAUserOnOneReplica(t *testing.T) {
	t.Parallel()
	at, replicas := localAddr(t), []*chatServer{newReplica(t, "one"), newReplica(t, "two"), newReplica(t, "three")}
	start(t, poolXML(properties(takesTurns, setsOwnCookie), replicas...)+
		httpProxyKind.onPool("page", at, "")+httpProxyKind.onPool("api", at, properties(handsOver))+wsProxyKind.onPool("socket", at, ""))
	for _, replica := range []string{"one", "two", "three"} {
		page, cookie := firstLine(t, "http://"+at+"/page/", "")
		if call, again := firstLine(t, "http://"+at+"/api/x", cookie); page != replica+" /page/" || call != replica+" /api/x" || again != "" {
			t.Errorf("got %q, then %q with the cookie %q; want %s", page, call, again, replica)
		}
		for _, path := range []string{"socket", "api"} {
			reply, _ := chatWith(t, at, path, http.Header{"Cookie": {cookie}})
			wantReply(t, reply, replica+"  hi")
		}
	}
}

func TestPoolIsReportedAndDrainedOnce(t *testing.T) {
	t.Parallel()
	at, down, first, second := localAddr(t), newCheckedServer(t, "down"), newReplica(t, "first"), newReplica(t, "second")
	g := startReloading(t, poolXML(properties(probesHealth), down.chatServer, first, second)+httpProxyKind.onPool("page", at, "")+wsProxyKind.onPool("socket", at, ""))
	g.wantTrouble(t, "back_end_down", "one of 3 backends of pool app is down")
	if alarms := g.backends.Troubles(time.Now()); len(alarms) != 1 {
		t.Errorf("alarms: %+v", alarms)
	}
	var rows []string
	for _, s := range g.services.Services() {
		rows = append(rows, fmt.Sprint(s.Name, " ", s.Pool, " ", s.Health, " ", len(s.BackEnds), len(s.Troubles)))
	}
	if want := []string{"page app impaired 0 0", "socket app impaired 0 0", poolURI + " app impaired 3 1"}; !slices.Equal(rows, want) {
		t.Errorf("got %q, want %q", rows, want)
	}

	reply, _ := chat(t, at, "socket")
	wantReply(t, reply, "first  hi")
	firstLine(t, "http://"+at+"/page/", "") // leaves an idle connection
	if err := g.steering().DrainBackEnd(httpProxyKind.uri(first), "", time.Second, false); err != nil {
		t.Fatal(err)
	}
	g.wants(t, scraped{"upstream_connections " + poolURI + " " + httpProxyKind.uri(first): 0})
	reply, _ = chat(t, at, "socket")
	wantReply(t, reply, "second  hi")
	if got, _ := firstLine(t, "http://"+at+"/page/", ""); got != "second /page/" {
		t.Errorf("got %q", got)
	}
}

func TestClientsSurviveAMoveIntoAPoolAndBack(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		kind proxyKind
		more string
	}{
		"proxy":                    {wsProxyKind, ""},
		"proxy with handover":      {wsProxyKind, handsOver},
		"http.proxy":               {httpProxyKind, ""},
		"http.proxy with handover": {httpProxyKind, handsOver},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			at, backend := localAddr(t), newChatServer(t, "one")
			alone := c.kind.alone("a", at, properties(maximumOne, c.more), backend)
			pooled := poolXML(properties(maximumOne), backend) + c.kind.onPool("a", at, properties(c.more)) + wsProxyKind.onPool("b", at, "")
			renamed := strings.NewReplacer(">app<", ">other<", poolURI, "pool://other").Replace(pooled)
			g := startReloading(t, alone)
			holder, err := dialAs(t, "127.0.0.1", "ws://"+at+"/a/")
			if err != nil {
				t.Fatal(err)
			}
			write(t, holder, "hi")
			read(t, holder)
			first, leaveFirst := chat(t, at, "a")
			g.wantWaiting("a", 1)
			second, _ := chat(t, at, "a")
			g.wantWaiting("a", 2)

			for _, config := range []string{pooled, pooled, alone, renamed, pooled} {
				g.reload(config)
				g.wantWaiting("a", 2)
				if write(t, holder, "still"); read(t, holder) != "one  still" || g.services.byName["a"].pool().Usage().Slots != 1 {
					t.Fatalf("the session is lost, or not counted: %+v", g.services.byName["a"].pool().Usage())
				}
			}
			_ = holder.Close(1000, "")
			wantReply(t, first, "one  hi")
			leaveFirst()
			wantReply(t, second, "one  hi")
			g.wants(t, scraped{"upstream_connections " + poolURI + " " + httpProxyKind.uri(backend): 1, "upstream_waiting " + poolURI: 0})
		})
	}
}

func TestClientsOfAServiceThatLeavesAFullPoolAreServed(t *testing.T) {
	t.Parallel()
	at, full, free := localAddr(t), newChatServer(t, "full"), newChatServer(t, "free")
	stays := poolXML(properties(maximumOne), full) + httpProxyKind.onPool("a", at, "")
	g := startReloading(t, stays+httpProxyKind.onPool("b", at, ""))
	reply, _ := chat(t, at, "a")
	wantReply(t, reply, "full  hi")
	chat(t, at, "a")
	g.wantWaiting("a", 1)
	reply, _ = chat(t, at, "b")
	g.wantWaiting("a", 2)
	g.reload(stays + httpProxyKind.alone("b", at, "", free))
	wantReply(t, reply, "free  hi")
	g.wantWaiting("a", 1)
}

func TestCookiesHealthAndStreamsSurviveAMoveIntoAPoolAndBack(t *testing.T) {
	t.Parallel()
	at, down := localAddr(t), newReplica(t, "down")
	replicas, options := []*chatServer{down, newReplica(t, "one"), newReplica(t, "two")}, properties(takesTurns, setsOwnCookie)
	down.Close()
	alone, pooled := httpProxyKind.alone("a", at, options, replicas...), poolXML(options, replicas...)+httpProxyKind.onPool("a", at, "")
	g := startReloading(t, alone)
	home, cookie := firstLine(t, "http://"+at+"/a/stream", "")
	for _, config := range []string{pooled, alone, pooled} {
		g.reload(config)
		pool := g.services.byName["a"].pool()
		if pool.Backends()[0].InRotation() {
			t.Error("the backend that is down gets clients again")
		}
		eventually(t, "the stream to count", func() bool { return pool.Usage().Slots == 1 })
		for range 2 {
			if got, _ := firstLine(t, "http://"+at+"/a/", cookie); got+"stream" != home {
				t.Errorf("got %q after %q", got, home)
			}
		}
	}
}

func TestHandoverBetweenTheBackendsOfAPool(t *testing.T) {
	t.Parallel()
	for _, kind := range proxyKinds {
		at, two := localAddr(t), newChatServer(t, "two")
		g := start(t, poolXML("", newChatServer(t, "one"), two)+httpProxyKind.onPool("page", at, "")+kind.onPool("a", at, properties(handsOver, setsTenant)))
		c, err := dialAs(t, "127.0.0.1", "ws://"+at+"/a/")
		if err != nil {
			t.Fatal(err)
		}
		write(t, c, "restart")
		g.wants(t, scraped{"upstream_connections " + poolURI + " " + httpProxyKind.uri(two): 1})
		write(t, c, "hi")
		if got := read(t, c); got != "two blue hi" {
			t.Errorf("%s: got %q", kind.name, got)
		}
	}
}

func TestSessionIsResumedAfterAMoveIntoAPool(t *testing.T) {
	t.Parallel()
	const grace = "<kz:client.grace>1 min</kz:client.grace>"
	for _, kind := range proxyKinds {
		at, backend := localAddr(t), newChatServer(t, "one")
		g, links := startReloading(t, kind.alone("a", at, properties(grace), backend)), make(chan net.Conn, 100)
		c, err := dialAs(t, "127.0.0.1", "ws://"+at+"/a/", func(o *client.Options) {
			o.DialContext = func(ctx context.Context, network, address string) (net.Conn, error) {
				link, err := new(net.Dialer).DialContext(ctx, network, address)
				if err == nil {
					links <- link
				}
				return link, err
			}
		})
		if err != nil {
			t.Fatal(err)
		}
		write(t, c, "before")
		read(t, c)
		g.reload(poolXML("", backend) + kind.onPool("a", at, properties(grace)))
		_ = (<-links).Close()
		write(t, c, "after")
		if got := read(t, c); got != "one  after" {
			t.Errorf("%s: got %q", kind.name, got)
		}
		series := poolURI + " " + httpProxyKind.uri(backend)
		g.wants(t, scraped{"upstream_connections " + series: 1, "upstream_connects_total " + series + " ok": 0})
	}
}

// A client with handover takes no backend that is down, and must not block one that does.
func TestClientThatAwaitsAHealthyBackendBlocksNoOtherService(t *testing.T) {
	t.Parallel()
	at, backend := localAddr(t), newCheckedServer(t, "one")
	backend.healthy.Store(true)
	g := startReloading(t, poolXML(properties(maximumOne, probesHealth, "<kz:connect.probe.interval>100 ms</kz:connect.probe.interval>"), backend.chatServer)+
		wsProxyKind.onPool("picky", at, properties(handsOver))+wsProxyKind.onPool("plain", at, ""))
	reply, leave := chat(t, at, "plain")
	wantReply(t, reply, "one  hi")
	backend.healthy.Store(false)
	eventually(t, "the failed check", func() bool { return !g.services.byName["plain"].isHealthy() })
	chat(t, at, "picky")
	g.wantWaiting("plain", 1)
	reply, _ = chat(t, at, "plain")
	g.wantWaiting("plain", 2)
	leave()
	wantReply(t, reply, "one  hi")
	g.wantWaiting("plain", 1)
}

func TestOnlyTheUsersThatAskForItAreWithdrawn(t *testing.T) {
	t.Parallel()
	const withdraws = "<maximum.recovery.interval>1</maximum.recovery.interval>"
	at, backend := localAddr(t), newCheckedServer(t, "one")
	g := startReloading(t, poolXML(properties(probesHealth), backend.chatServer)+
		wsProxyKind.onPool("a", at, properties(withdraws))+wsProxyKind.onPool("b", at, "")+wsProxyKind.onPool("c", at, properties(withdraws)))
	want := func(states string) {
		eventually(t, states, func() bool {
			list := api.WithoutPools(g.services.Services())
			return list[0].State+" "+list[1].State+" "+list[2].State == states
		})
	}
	want("withdrawn up withdrawn")
	backend.healthy.Store(true)
	want("up up up")
}

func TestPoolBalancesOverTheAddressesOfAName(t *testing.T) {
	t.Parallel()
	freeport.NeedLoopback(t, "127.0.0.2")
	at, port := localAddr(t), freeport.New(t)
	var addrs []netip.Addr
	for _, ip := range []string{"127.0.0.1", "127.0.0.2"} {
		addrs = append(addrs, netip.MustParseAddr(ip))
		serve(t, hostPort(ip, port), http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { _, _ = io.WriteString(w, ip) }))
	}
	names := &resolver.Resolver{System: func(context.Context, string, string) ([]netip.Addr, error) { return addrs, nil }}
	g := startReloadingWith(t, fmt.Sprintf("<kz:pool><name>app</name><connect>http://app.test:%d</connect>%s</kz:pool>", port, properties(takesTurns))+
		httpProxyKind.onPool("a", at, "")+httpProxyKind.onPool("b", at, ""), Options{Resolver: names})
	a, _ := firstLine(t, "http://"+at+"/a/", "")
	b, _ := firstLine(t, "http://"+at+"/b/", "")
	if rows := g.services.Services()[2].BackEnds[0].Addresses; a == b || len(rows) != 2 {
		t.Errorf("the services reach %s and %s, and the pool lists %+v", a, b, rows)
	}
}

func TestPoolIsReachedThroughAnotherMember(t *testing.T) {
	t.Parallel()
	key := filepath.Join(t.TempDir(), "key")
	if err := os.WriteFile(key, []byte("MDEyMzQ1Njc4OWFiY2RlZg==\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	member := func(at, backend, own, other string) *Gateway {
		return start(t, fmt.Sprintf(`
<kz:pool><name>app</name><connect>http://localhost:3000</connect><connect-options><http.transport>tcp://%s</http.transport></connect-options></kz:pool>
<cluster><name>c</name><accept>tcp://%s</accept><connect>tcp://%s</connect><kz:key-file>%s</kz:key-file></cluster>`, backend, own, other, key)+
			httpProxyKind.onPool("page", at, "")+wsProxyKind.onPool("socket", at, ""))
	}
	at, first, second := localAddr(t), localAddr(t), localAddr(t)
	member(localAddr(t), newReplica(t, "far").Listener.Addr().String(), second, first)
	entry := member(at, localAddr(t), first, second)
	eventually(t, "the offer", entry.services.byName["page"].pool().HasRelay)
	if got, _ := firstLine(t, "http://"+at+"/page/x", ""); got != "far /page/x" {
		t.Errorf("got %q", got)
	}
	reply, _ := chat(t, at, "socket")
	wantReply(t, reply, "far  hi")
	if n := entry.countSeries("upstream_relaying "); n != 1 {
		t.Errorf("%d series, want one for the pool", n)
	}
}

func TestPoolOfTCPBackends(t *testing.T) {
	t.Parallel()
	store, at := testkit.Must(net.Listen("tcp", localAddr(t))), localAddr(t)
	handle(t, store, func(c net.Conn) { _, _ = io.WriteString(c, "+OK") })
	start(t, fmt.Sprintf("<kz:pool><name>db</name><connect>tcp://%s</connect><connect>tcp://%s</connect></kz:pool>", localAddr(t), store.Addr())+
		serviceXML("store", "proxy", "tcp://"+at, "<connect>pool://db</connect>"))
	c := testkit.Must(net.Dial("tcp", at))
	t.Cleanup(func() { _ = c.Close() })
	_ = c.SetDeadline(time.Now().Add(patience))
	if got, err := io.ReadAll(c); string(got) != "+OK" {
		t.Errorf("got %q and the error %v", got, err)
	}
}

// The rules for services with a common backend see the addresses of a pool, also beside a service's own connect.
func TestIdentityHeadersAreRemovedForTheBackendsOfAPool(t *testing.T) {
	t.Parallel()
	at, login := localAddr(t), localAddr(t)
	serve(t, login, http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}))
	backend := newChatServerWith(t, "one", func(w http.ResponseWriter, r *http.Request) {
		_, _ = fmt.Fprintf(w, "user=%s", r.Header.Get("Remote-User"))
	})
	start(t, poolXML("", backend)+httpProxyKind.onPool("pooled", at, "")+httpProxyKind.alone("alone", at, "", backend)+
		httpProxyKind.onPool("admin", at, acceptOptions("<kz:forward.auth>http://"+login+"/</kz:forward.auth><kz:forward.auth.headers>Remote-User</kz:forward.auth.headers>")))
	for _, name := range []string{"pooled", "alone"} {
		req := testkit.Must(http.NewRequestWithContext(t.Context(), http.MethodGet, "http://"+at+"/"+name+"/", http.NoBody))
		req.Header.Set("Remote-User", "root")
		req.Close = true
		res := testkit.Must(http.DefaultTransport.RoundTrip(req))
		if got, _ := io.ReadAll(res.Body); string(got) != "user=" {
			t.Errorf("%s: the backend has seen %q", name, got)
		}
		_ = res.Body.Close()
	}
}
