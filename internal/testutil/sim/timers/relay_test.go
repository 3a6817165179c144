//go:build linux

package timers

import (
	"context"
	"io"
	"net"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/gobwas/ws"

	"github.com/kzfast/kzfast/client"
	"github.com/kzfast/kzfast/internal/testutil/sim/kernel"
)

const closeServiceRestart ws.StatusCode = 1012

// A relayCluster has a first member whose connections to the backend are refused, so that it relays through a peer.
type relayCluster struct {
	*rig
	members []*member
	restore func() // lets the first member reach the backend again
	holding bool   // the backend has a request that it will never answer

	bytes, handedOver, frames *socket // through http.proxy, the same with a handover, and proxy
}

func (r *rig) startRelayCluster(n int, gatewaySettings string) *relayCluster {
	c := &relayCluster{rig: r}
	r.serve("backend", c.respond)
	relayed := func(name, kind, scheme string, properties ...string) string {
		return service(name, scheme+"://{ip}/"+name+"/", kind, "connect", scheme+"://backend.test/", "properties", elements(append(properties, "kz:connect.relay", "on")...))
	}
	c.members = r.startCluster(n, gatewaySettings+
		relayed("site", "http.proxy", "http")+relayed("handover", "http.proxy", "http", "kz:handover", "any-end")+relayed("proxy", "proxy", "ws"))
	m := c.members[0]
	m.awaitSum(3, "gateway_upstream_relay_available")
	c.restore = r.refuse(m, "backend")
	c.bytes, c.handedOver, c.frames = r.open("ws://"+m.ip+"/site/"), r.open("ws://"+m.ip+"/handover/"), r.open("ws://"+m.ip+"/proxy/")
	return c
}

// refuse resets the connections of a member to a host.
func (r *rig) refuse(m *member, host string) (restore func()) {
	to := r.Host(host).Addr
	return r.Filter(func(p kernel.Packet) kernel.Verdict {
		return kernel.Verdict{Reject: p.From.Addr() == m.host.Addr && p.To.Addr() == to}
	})
}

// respond echoes messages, never answers the first request for /hold, and answers others with the address that they come from.
func (c *relayCluster) respond(w http.ResponseWriter, req *http.Request) {
	switch {
	case req.Header.Get("Upgrade") != "":
		echoMessages(w, req)
	case req.URL.Path == "/hold" && !c.holding:
		c.holding = true
		<-req.Context().Done()
	default:
		ip, _, _ := net.SplitHostPort(req.RemoteAddr)
		w.Header().Set("Connection", "close")
		io.WriteString(w, ip)
	}
}

// get sends a request to the first member, and returns the member that has carried it.
func (c *relayCluster) get(path string) *member {
	browser := newBrowser()
	browser.Timeout = 50 * time.Second // below the response timeout
	res, err := browser.Get("http://" + c.members[0].ip + "/site/" + path)
	c.must(err)
	defer res.Body.Close()
	body, _ := io.ReadAll(res.Body)
	i := slices.IndexFunc(c.members, func(m *member) bool { return m.ip == string(body) })
	if res.StatusCode != http.StatusOK || i < 0 {
		c.fatalf("GET /%s: %s, %.100q", path, res.Status, body)
	}
	return c.members[i]
}

// wantSentBack wants a Close frame on the sockets that cannot be handed over.
func (c *relayCluster) wantSentBack() {
	for _, s := range []*socket{c.bytes, c.frames} {
		if code := s.awaitEnd(time.Now().Add(patience)); code != closeServiceRestart {
			c.errorf("close code %d, want %d", code, closeServiceRestart)
		}
	}
}

func TestClientsThatStayRelayedAreShownAndSentBack(t *testing.T) {
	simulate(t, func(r *rig) {
		c := r.startRelayCluster(2, settings("kz:drain.timeout", "600", "kz:drain.mode", "gradual"))
		m, peer := c.members[0], c.members[1]
		c.restore()
		m.awaitSum(0, "gateway_upstream_relaying")
		m.awaitSum(3, "gateway_upstream_relayed_clients")
		m.awaitAlarm("clients_relayed", "service proxy", peer.id())
		m.awaitOutput("members", "still connected through")

		go peer.Terminate()
		c.wantSentBack()
		r.must(c.handedOver.echo())
		c.handedOver.Close()
		r.eventually("the peer exits", peer.Process().HasExited)
		m.awaitNoAlarm("clients_relayed")
	})
}

// The clients have no other route, so they stay for most of the peer's kz:drain.timeout of 30 s.
func TestClientsOfACutOffMemberAreClosedBeforeThePeerStops(t *testing.T) {
	simulate(t, func(r *rig) {
		c := r.startRelayCluster(2, "")
		began := time.Now()
		go c.members[1].Terminate()
		c.wantSentBack()
		if after := time.Since(began); after < 26*time.Second || after >= 30*time.Second {
			r.errorf("the clients were closed after %v", after)
		}
	})
}

func TestFrozenPeerIsLeftLikeAVanishedOne(t *testing.T) {
	simulate(t, func(r *rig) {
		c := r.startRelayCluster(3, silenceTimeout())
		peer := c.get("")

		peer.Pause()
		time.Sleep(time.Second)
		peer.Resume()
		for _, s := range []*socket{c.bytes, c.handedOver, c.frames} {
			r.must(s.echo())
		}

		go func() {
			r.eventually("the request reaches the backend", func() bool { return c.holding })
			peer.Pause()
		}()
		c.get("hold")
		c.members[0].awaitSum(1, "gateway_upstream_moves_total", `"moved"`)
		r.must(c.handedOver.echo())
		for _, s := range []*socket{c.bytes, c.frames} {
			if s.awaitEnd(time.Now().Add(patience)) == 0 {
				r.errorf("a WebSocket is still open")
			}
		}
	})
}

// The profile wan keeps the peer in the cluster for longer than the test waits, so that only the silence can end the sockets.
func TestRelayedWebSocketsEndWithASilentPeer(t *testing.T) {
	simulate(t, func(r *rig) {
		cert, key := r.Certificate(time.Time{}, "backend.test")
		r.start("backend", service("plain", "ws://backend.test/", "echo")+
			service("tls", "wss://backend.test/", "echo", "accept-options", elements("kz:proxy.protocol", "enabled", "kz:trusted.proxies", "10.0.0.0/8"))+
			elements("security", elements("kz:certificate", elements("kz:file", cert, "kz:key-file", key))))
		const relay, balancer = "<kz:connect.relay>on</kz:connect.relay>", "ws://{ip}/balancer/"
		members := r.startCluster(2, silenceTimeout()+
			service("grace", "http://{ip}/grace/", "http.proxy", "connect", "http://backend.test/", "properties", relay+elements("kz:client.grace", "60"))+
			service("header", "ws://{ip}/header/", "proxy", "connect", "wss://backend.test/", "properties", relay, "connect-options", elements("kz:proxy.protocol", "enabled"))+
			service("balanced", "ws://{ip}/balanced/", "proxy", "connect", "ws://backend.test/", "properties", relay, "balance", balancer)+
			service("balancer", balancer, "balancer")+
			elements("security", elements("truststore", elements("type", "PEM", "file", r.CAFile()))), "kz:profile", "wan")
		m := members[0]
		m.awaitSum(3, "gateway_upstream_relay_available")
		r.refuse(m, "backend")
		var sockets []*client.Conn
		for _, name := range []string{"grace", "header", "balancer"} {
			sockets = append(sockets, r.connect("ws://"+m.ip+"/"+name+"/", true))
		}

		r.block(nil, members[1].host)
		ctx, cancel := context.WithTimeout(context.Background(), 15*time.Second)
		defer cancel()
		for _, s := range sockets {
			if s.Read(ctx); ctx.Err() != nil || !strings.Contains(s.URI(), m.ip) {
				r.fatalf("the WebSocket to %s is still open, or was not at the first member", s.URI())
			}
			r.Notef("the WebSocket to %s has ended", s.URI())
		}
	})
}
