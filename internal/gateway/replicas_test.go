package gateway

import (
	"context"
	"fmt"
	"net/http"
	"net/netip"
	"strings"
	"testing"
	"time"

	"github.com/kzfast/kzfast/client"
	"github.com/kzfast/kzfast/internal/httpproto/http1"
	"github.com/kzfast/kzfast/internal/testutil/freeport"
	"github.com/kzfast/kzfast/internal/upstream"
	"github.com/kzfast/kzfast/internal/util/resolver"
)

// startBeforeName runs an http.proxy at the returned address. Its backend has these addresses, and listens on 127.0.0.1.
func startBeforeName(t *testing.T, addrs ...netip.Addr) (*reloading, string) {
	at, port := localAddr(t), freeport.New(t)
	serve(t, hostPort("127.0.0.1", port), http.NotFoundHandler())
	names := &resolver.Resolver{System: func(context.Context, string, string) ([]netip.Addr, error) { return addrs, nil }}
	return startReloadingWith(t, fmt.Sprintf("<service><name>shop</name><accept>http://%s/</accept><connect>http://app.test:%d/</connect><type>http.proxy</type>%s</service>",
		at, port, properties("<kz:connect.policy>round-robin</kz:connect.policy>")), Options{Resolver: names}), at
}

func (g *Gateway) countSeries(prefix string) (n int) {
	for name := range g.scrape() {
		if strings.HasPrefix(name, prefix) {
			n++
		}
	}
	return n
}

func TestServerOnOneAddressFamilyRaisesNoAlarm(t *testing.T) {
	t.Parallel()
	g, at := startBeforeName(t, netip.MustParseAddr("127.0.0.1"), netip.IPv6Loopback())
	for i := range 10 {
		answering(t, at)
		troubles, findings := g.backends.Troubles(time.Now().Add(time.Duration(i)*time.Second)), g.backends.Check(t.Context())
		if len(troubles)+len(findings) > 0 {
			t.Fatalf("%+v, %+v", troubles, findings)
		}
	}
	s := g.services.Services()[0]
	if a := s.BackEnds[0].Addresses; s.Health != "" || a[0].State != "active" || a[1].State != "unused" || g.countSeries("upstream_address_up ") != 1 {
		t.Errorf("%+v", s)
	}
}

func TestPinnedWebSocketStaysUntilTheDeadline(t *testing.T) {
	t.Parallel()
	at, one, two := localAddr(t), localAddr(t), localAddr(t)
	g := start(t, echoAt("one", "ws://"+one+"/", "")+echoAt("two", "ws://"+two+"/", "")+
		fmt.Sprintf("<service><name>shop</name><accept>http://%s/</accept><connect>http://%s/</connect><connect>http://%s/</connect><type>http.proxy</type>%s</service>", at, one, two,
			properties("<kz:connect.policy>hash</kz:connect.policy><kz:connect.hash>session-header:Id</kz:connect.hash><kz:connect.drain.sessions>keep</kz:connect.drain.sessions>")))
	id := (&upstream.Sticky{SessionHeader: "Id"}).ForClient(http1.Field{Name: []byte("Id"), Value: []byte("s")}, netip.MustParseAddrPort(one))
	drain := func(deadline time.Duration) {
		if err := g.steering().DrainBackEnd("http://"+one+"/", "", deadline, false); err != nil {
			t.Fatal(err)
		}
	}
	drain(time.Hour)
	pinned := mustEcho(t, "127.0.0.1", "ws://"+at+"/", func(o *client.Options) { o.Header = map[string][]string{"Id": {string(id)}} })
	began := time.Now()
	drain(time.Second)
	if code := closed(t, pinned); code != 1012 || time.Since(began) < time.Second/2 { // so short a drain leaves half for the last requests
		t.Errorf("closed with %d after %v", code, time.Since(began))
	}
}

func TestSeriesOfAddressesAreBounded(t *testing.T) {
	t.Parallel()
	var addrs []netip.Addr
	for i := range byte(130) {
		addrs = append(addrs, netip.AddrFrom4([4]byte{127, 0, 0, i + 1}))
	}
	g, _ := startBeforeName(t, addrs...)
	g.wants(t, scraped{"upstream_addresses_omitted shop": 30})
	if n := g.countSeries("upstream_address_up "); n != 100 {
		t.Errorf("%d addresses have series, want 100", n)
	}
}

func TestHandshakesCountForTheirAddress(t *testing.T) {
	t.Parallel()
	for name, option := range map[string]string{"plain": "", "grace": "<kz:client.grace>60</kz:client.grace>"} {
		t.Run(name, func(t *testing.T) {
			at, dropping, faulty := localAddr(t), localAddr(t), localAddr(t)
			serve(t, dropping, http.HandlerFunc(func(http.ResponseWriter, *http.Request) { panic(http.ErrAbortHandler) }))
			serve(t, faulty, http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusInternalServerError) }))
			g := start(t, fmt.Sprintf("<service><name>shop</name><accept>http://%s/</accept><connect>http://%s/</connect><connect>http://%s/</connect><type>http.proxy</type>%s</service>",
				at, dropping, faulty, properties(option)))
			if _, err := dialAs(t, "127.0.0.1", "ws://"+at+"/"); err == nil {
				t.Fatal("the handshake has succeeded")
			}
			e := g.services.byName["shop"].pool().Endpoints()
			if lost, failed := e[0].Errors(upstream.LostError), e[1].LastMinute(); lost != 1 || failed.Served != 1 || failed.Errors != 1 {
				t.Errorf("%d dropped; the second backend has %+v", lost, failed)
			}
		})
	}
}
