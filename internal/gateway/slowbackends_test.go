package gateway

import (
	"fmt"
	"net/http"
	"net/netip"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/kzfast/kzfast/internal/testutil/freeport"
	"github.com/kzfast/kzfast/internal/testutil/testkit"
	"github.com/kzfast/kzfast/internal/upstream/outage"
	"github.com/kzfast/kzfast/internal/util/resolver"
	"github.com/kzfast/kzfast/wsproto"
)

// A web server that takes longer than clients like to wait for what begins with /slow, and for all else
// if it is slow throughout. It opens WebSockets, and says nothing there.
func slowServer(t *testing.T, throughout bool) (at string, pages *atomic.Int32) {
	pages = new(atomic.Int32)
	s := freeport.NewServer(t, http.HandlerFunc(func(rw http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/" {
			defer pages.Add(1)
		}
		if throughout || strings.HasPrefix(r.URL.Path, "/slow") {
			time.Sleep(outage.LateTime + time.Second) // the loops' clock lags by a tick, and by more on a busy machine
		}
		if r.Header.Get("Upgrade") != "" {
			rw.Header().Set("Upgrade", "websocket")
			rw.Header().Set("Connection", "Upgrade")
			rw.Header().Set("Sec-WebSocket-Accept", string(wsproto.AppendAccept(nil, []byte(r.Header.Get("Sec-WebSocket-Key")))))
			rw.WriteHeader(http.StatusSwitchingProtocols)
		}
	}))
	t.Cleanup(s.Close)
	return strings.TrimPrefix(s.URL, "http://"), pages
}

// A back end whose clients all have to wait is told of, if it is not their question that takes time.
func TestSlowBackEnd(t *testing.T) {
	t.Parallel()
	testkit.Slow(t)
	ip := freeport.Loopback("127.0.0.41")
	for _, tt := range []struct {
		name       string
		throughout bool
		service    string
		want       outage.Condition
	}{
		{"WebSocket", true, "<accept>ws://%s/</accept><connect>ws://%s/</connect><type>proxy</type>", outage.Slow},
		{"HTTP", true, "<accept>http://%s/</accept><connect>http://%s/</connect><type>http.proxy</type>", outage.Slow},
		{"long polls", false, "<accept>http://%s/</accept><connect>http://%s/</connect><type>http.proxy</type>", ""},
	} {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()
			back, pages := slowServer(t, tt.throughout)
			at := freeport.At(t, ip)
			g := start(t, "<service><name>shop</name>"+fmt.Sprintf(tt.service, at, back)+"</service>")
			w := newWatch(g)
			var clients sync.WaitGroup
			for range 3 {
				clients.Go(func() {
					if strings.Contains(tt.service, "ws:") {
						c, err := dialAs(t, ip, "ws://"+at+"/")
						if err != nil {
							t.Error(err)
							return
						}
						eventually(t, "the back end has answered", func() bool { return w.Summary().Connects[outage.OK] == 3 })
						c.Close(1000, "")
						return
					}
					if r, err := http.Get("http://" + at + "/slow"); err != nil {
						t.Error(err)
					} else {
						r.Body.Close()
					}
				})
			}
			clients.Wait()
			if !tt.throughout {
				eventually(t, "the gateway has tried it", func() bool {
					w.Evaluate(time.Now())
					return pages.Load() > 0
				})
			}
			eventually(t, "its condition is "+string(tt.want), func() bool {
				w.Evaluate(time.Now())
				return w.Health().Condition == tt.want
			})
		})
	}
}

// A back end may answer, and say that it cannot do its work: as a web server does whose application is gone.
func TestFaultyBackEnd(t *testing.T) {
	ip := freeport.Loopback("127.0.0.45")
	s := freeport.NewServer(t, http.HandlerFunc(func(rw http.ResponseWriter, _ *http.Request) { rw.WriteHeader(http.StatusBadGateway) }))
	defer s.Close()
	at := freeport.At(t, ip)
	g := start(t, fmt.Sprintf("<service><name>shop</name><accept>http://%s/</accept><connect>%s/</connect><type>http.proxy</type></service>", at, s.URL))
	g.doctor().Troubles(time.Now())
	for range 3 {
		if r := get(t, at, "/", at); r.StatusCode != 502 {
			t.Fatal(r.Status)
		}
	}
	g.wantTrouble(t, "back_end_faulty", "service shop returns errors", "status of 500 or above", "member.xml:1")
}

// A name that leads nowhere is told of before any client has come, and no more once it leads somewhere.
func TestBackEndWithoutAddress(t *testing.T) {
	t.Parallel()
	ip := freeport.Loopback("127.0.0.42")
	g := start(t, fmt.Sprintf("<service><name>shop</name><accept>ws://%s/</accept>\n<connect>ws://nowhere.invalid:8001/</connect><type>proxy</type></service>", freeport.At(t, ip)))
	g.wantTrouble(t, "back_end_down", "ws://nowhere.invalid:8001/", "its host name has no address", "add the name to DNS", "member.xml:2")
	g.dial.Names.Restore([]resolver.KeptName{{Host: "nowhere.invalid", Addrs: []netip.Addr{netip.MustParseAddr(ip)}}})
	g.wantTrouble(t, "")
}
