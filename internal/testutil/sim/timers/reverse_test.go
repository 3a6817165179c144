//go:build linux

package timers

import (
	"encoding/base64"
	"errors"
	"io"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/gobwas/ws"
	"github.com/gobwas/ws/wsutil"

	"github.com/kzfast/kzfast/internal/admin/api"
)

// The names by which outer gateways reach the office. DNS knows neither.
const (
	officeChat   = "ws://office.invalid/chat"
	officeLedger = "tcp://office.invalid:5432"
)

// A crossing returns the options that move one layer of a URI, such as http, into tunnels.
type crossing func(layer string) string

// byReverse uses the meeting place on a host, with more options.
func byReverse(ip string, more ...string) crossing {
	return func(string) string { return elements("kz:reverse", "ws://"+ip+":8080/meet") + elements(more...) }
}

// bySocks uses the options of KAAZING Gateway, with which an inner gateway does not look for other members.
func bySocks(ip string) crossing {
	return func(layer string) string {
		return elements(layer+".transport", "socks://"+ip, "socks.mode", "reverse", "socks.transport", "ws://"+ip+":8080/meet")
	}
}

func (c crossing) options(name string) string {
	layer, _, _ := strings.Cut(name, ":")
	return c(strings.Replace(layer, "ws", "http", 1))
}

func (c crossing) outward(accept, name string, more ...string) string {
	options := c.options(name) + elements("kz:reverse.from", "*")
	return service("to "+name, accept, "proxy", append(more, "connect", name, "connect-options", options)...)
}

// inward is an inner proxy, or an echo service if it has no backend.
func (c crossing) inward(name, backend string) string {
	if backend == "" {
		return service("from "+name, name, "echo", "accept-options", c.options(name))
	}
	return service("from "+name, name, "proxy", "connect", backend, "accept-options", c.options(name))
}

// outerServices offer the chat behind a balancer, and the ledger without one.
func (c crossing) outerServices() string {
	return balancerService() + c.outward("ws://{ip}/echo", officeChat, "balance", balancerURI) + c.outward("tcp://{ip}:5432", officeLedger)
}

// startInner starts an inner gateway with the chat and the ledger, and their backends.
func (r *rig) startInner(c crossing, more string) *member {
	r.serve("chat", echoMessages)
	r.serveTCPEcho("ledger")
	return r.start("inner", c.inward(officeChat, "ws://chat.test/")+c.inward(officeLedger, "tcp://ledger.test:80")+more)
}

func (r *rig) awaitTunnel(outer *member) {
	r.eventually("a client of "+outer.host.Name+" reaches the chat", func() bool { return visit("ws://"+outer.ip+"/echo") == nil })
}

// The inner gateway is told of one meeting place, and does not look for those of other members.
func TestOperatorsSeeAMemberWithoutTunnel(t *testing.T) {
	simulate(t, func(r *rig) {
		first := r.startCluster(2, byReverse("{ip}").outerServices()+settings("kz:loops", "2"))[0]
		inner := r.startInner(bySocks(first.ip), "")
		r.awaitTunnel(first)
		first.awaitAlarm("tunnel_missing", "/chat", "to other members")
		for _, a := range first.alarms() {
			if want := map[bool]api.Severity{true: "warning", false: "critical"}[strings.Contains(a.Text, "/chat")]; a.Name == "tunnel_missing" && a.Severity != want {
				r.errorf("%+v, want %s: only the chat is balanced", a, want)
			}
		}
		inner.wantOnlyAlarms()

		first.Kill()
		inner.awaitAlarm("tunnel_place_unreached", "connection refused", "inner/gateway.xml:")
		inner.awaitOutput("services", "failing", "has no tunnel to")
		inner.wantOnlyAlarms("tunnel_place_unreached")
	})
}

// Neither a path below a name nor a restart is a fault.
func TestOperatorsSeeNothingWhileAllIsWell(t *testing.T) {
	simulate(t, func(r *rig) {
		outer := r.start("outer", byReverse("{ip}").outerServices())
		by := byReverse(outer.ip)
		inner := r.startInner(by, by.inward(officeChat+"/below", ""))
		r.awaitTunnel(outer)
		inner.Terminate()
		inner.start()
		r.awaitTunnel(outer)
		r.eventually("the inner gateway is ready", func() bool { return inner.Admin("GET", "/ready?require=tunnels", nil, nil) == nil })
		time.Sleep(3 * time.Minute)
		outer.wantOnlyAlarms()
		inner.wantOnlyAlarms()
	})
}

func TestOperatorsSeeRefusals(t *testing.T) {
	simulate(t, func(r *rig) {
		ip, key := r.Host("outer").Addr.String(), base64.StdEncoding.EncodeToString([]byte("0123456789abcdef0123456789abcdef"))
		keyed := byReverse(ip, "kz:reverse.key", r.file("tunnel.key", "01:"+key+"\n"))
		outer := r.start("outer", keyed.outward("ws://{ip}/echo", officeChat))

		keyless := r.start("keyless", byReverse(ip).inward(officeChat, ""))
		keyless.awaitAlarm("tunnel_name_refused", "requires a key", "keyless/gateway.xml:")
		outer.awaitAlarm("tunnel_missing", "requires a key")
		r.eventually("three refusals are counted", func() bool { return outer.sum("gateway_tunnel_binds_refused_total", `reason="key"`) >= 3 })
		outer.awaitOutput("tunnels", "refused", "requires a key")
		keyless.awaitOutput("tunnels", "refused", "requires a key")
		outer.wantOnlyAlarms("tunnel_missing")
		keyless.wantOnlyAlarms("tunnel_name_refused")
		keyless.Kill()

		// This one is refused once, and stays for its other name.
		eager := r.start("eager", keyed.inward(officeChat, "")+keyed.inward("pipe://payroll", ""))
		eager.awaitAlarm("tunnel_name_refused", "no service here connects to pipe://payroll")
		outer.awaitAlarm("tunnel_bind_refused", "pipe://payroll", "outer/gateway.xml:")
		outer.awaitOutput("tunnels pipe://payroll", "refused")
		outer.awaitNoAlarm("tunnel_missing")
		eager.Kill()
		outer.awaitNoAlarm("tunnel_bind_refused")
	})
}

// While the inner gateway is silent, no outer gateway offers its services. A drain that begins then must not take its
// member for the last one, and requests that were given up meanwhile must leave no backend connection behind.
func TestOuterDrainsAfterInnerWasSilent(t *testing.T) {
	simulate(t, func(r *rig) {
		r.serve("site", respondByPath)
		outward := byReverse("{ip}")
		members := r.startCluster(2, outward.outerServices()+
			service("web", "http://{ip}/web/", "http.proxy", "connect", "http://web.invalid/", "connect-options", outward("http")+elements("kz:reverse.from", "*")))
		leaver, other := members[0], members[1]
		r.SetName("balancer.test", leaver.host, other.host)
		inward := byReverse(leaver.ip)
		inner := r.startInner(inward, service("web", "http://web.invalid/", "http.proxy", "connect", "http://site.test/",
			"accept-options", inward("http"), "connect-options", elements("http.keepalive.timeout", "1")))
		offered := func(m *member) int { return m.sum("gateway_balancer_targets", `state="active"`) }
		for _, m := range members {
			r.awaitTunnel(m)
			r.eventually("the balancer offers both members", func() bool { return offered(m) == 2 })
		}
		clients, stopRequests := r.startTalkers(24), requestImpatiently(members)
		atLeaver := func() []*mover {
			return slices.DeleteFunc(slices.Clone(clients), func(c *mover) bool { return !strings.Contains(c.member, "//"+leaver.ip) })
		}
		before := len(atLeaver())

		inner.Pause()
		r.eventually("the services are withdrawn", func() bool { return offered(leaver) <= 0 })
		leaver.mustRun("drain --force --deadline 20s")
		r.must(other.Upgrade())
		inner.Resume()

		r.eventually("all clients have left", func() bool { return len(atLeaver()) == 0 })
		moves := 0
		for _, c := range clients {
			moves += c.moves
		}
		if moves != before || before == 0 {
			r.errorf("%d clients have moved, and the drained member had %d", moves, before)
		}
		stopRequests()
		if inner.sum("gateway_upstream_connects_total", `service="web"`) <= 0 {
			r.errorf("no request has reached the backend")
		}
		inner.awaitSum(0, "gateway_upstream_connections", `service="web"`)
	})
}

func respondByPath(w http.ResponseWriter, req *http.Request) {
	io.Copy(io.Discard, req.Body)
	switch req.URL.Path {
	case "/large":
		w.Write(make([]byte, 1<<20))
	case "/stream":
		http.NewResponseController(w).Flush()
		<-req.Context().Done()
	case "/silent":
		<-req.Context().Done()
	}
}

// requestImpatiently sends each member requests of all kinds, and gives them up in any phase, until stop is called.
func requestImpatiently(members []*member) (stop func()) {
	stopped := false
	for _, m := range members {
		for _, path := range []string{"short", "large", "stream", "silent"} {
			go func() {
				web := &http.Client{Transport: new(http.Transport)}
				defer web.CloseIdleConnections()
				for i := 0; !stopped; i++ {
					web.Timeout = 100 * time.Millisecond << (i % 4)
					if res, err := web.Post("http://"+m.ip+"/web/"+path, "text/plain", strings.NewReader(strings.Repeat("x", i%3*50_000))); err == nil {
						io.Copy(io.Discard, res.Body)
						res.Body.Close()
					}
					time.Sleep(50 * time.Millisecond)
				}
			}()
		}
	}
	return func() {
		stopped = true
		time.Sleep(time.Second) // outlasts the last request
	}
}

// The backend closes in order, so the client is the only one that can be told that the feed is incomplete.
func TestStopOfTheInnerGatewayTellsTheClientOfAQuietFeed(t *testing.T) {
	simulate(t, func(r *rig) {
		l := r.listenAsBackend()
		defer l.Close()
		go func() {
			for c, err := l.Accept(); err == nil; c, err = l.Accept() {
				_, _ = io.WriteString(c, "quote")
				_, _ = io.Copy(io.Discard, c)
				c.Close()
			}
		}()
		outer := r.start("outer", byReverse("{ip}").outward("ws://outer.test:90/", officeLedger, "properties", elements("kz:outage", "never")))
		inner := r.start("inner", byReverse(outer.ip).inward(officeLedger, streamBackend))
		time.Sleep(time.Second)
		client, err := dial("", "ws://outer.test:90/", nil)
		r.must(err)
		defer client.Close()
		_, err = wsutil.ReadServerBinary(client)
		r.must(err)
		time.Sleep(10 * time.Second)

		inner.Terminate()
		_, err = wsutil.ReadServerBinary(client)
		if closed, _ := errors.AsType[wsutil.ClosedError](err); closed.Code != ws.StatusGoingAway {
			r.errorf("the client gets %v, want 1001", err)
		}
	})
}
