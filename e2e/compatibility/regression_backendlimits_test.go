//go:build linux

package compatibility

import (
	"bufio"
	"crypto/tls"
	"fmt"
	"io"
	"net"
	"net/http"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/kzfast/kzfast/e2e/harness"
	"github.com/kzfast/kzfast/e2e/harness/illness"
)

func TestReleasesRegressionsInBackendLimits(t *testing.T) {
	t.Parallel()
	checkRegressions(t,
		regression{"frozen primary of a proxy", frozenPrimary("proxy", "ws")},
		regression{"frozen primary of an http.proxy", frozenPrimary("http.proxy", "http")},
		regression{"slow TLS", slowTLS()},
		regression{"slow TLS with handover", slowTLS("kz:handover", "any-end")},
		regression{"slow TLS at both backends", func(t *testing.T, program string) error {
			return twoTLSBackends(t, program, 7*time.Second, 7*time.Second)
		}},
		regression{"slow TLS through a relay", slowTLSThroughRelay},
		regression{"member at its maximum", memberAtItsMaximum},
	)
}

// frozenPrimary sends 20 clients a second to a primary that accepts nothing. They give up before the connect timeout.
// Without pacing, only those that fit under kz:connect.maximum miss the standby.
func frozenPrimary(serviceType, scheme string) func(*testing.T, string) error {
	return func(t *testing.T, program string) error {
		const clients, maximum, interval, patience = 90, 20, 50 * time.Millisecond, 4500 * time.Millisecond
		r := harness.NewRig(t, 1)
		standby := harness.NewServer(t, r.Network+".101", greet)
		primary := listenWithShortQueue(t, r.Network+".100").Addr().String()
		connects := harness.Elements("connect", scheme+"://"+primary+"/", "connect", scheme+"://"+standby.Addr+"/")
		properties := harness.Props("kz:connect.policy", "in-order", "kz:connect.maximum", harness.Itoa(maximum))
		// The standby frees each slot at once, since its clients leave after the greeting.
		r.Members[0].Program = program
		m := r.Run(0, harness.Svc("app", serviceType, scheme, "/", connects, properties))

		var all sync.WaitGroup
		var failures atomic.Int64
		for i := range clients {
			time.Sleep(interval)
			all.Go(func() {
				if awaitGreeting(harness.From(r.Network, i), m.Addr(), patience) != nil {
					failures.Add(1)
				}
			})
		}
		all.Wait()
		// On a slow machine the first clients leave before the last arrive, and free their places at the primary.
		if n := failures.Load(); n > 2*maximum {
			return fmt.Errorf("%d of %d clients have failed, although the primary takes only %d", n, clients, maximum)
		}
		return nil
	}
}

func TestBusyPrimaryKeepsTheClientsThatWaitForIt(t *testing.T) {
	t.Parallel()
	// Clients arrive twice as fast as the primary accepts them, so twice its maximum wait for it in the end.
	const clients, maximum, interval = 90, 20, 50 * time.Millisecond
	r := harness.NewRig(t, 1)
	var spilled atomic.Int64
	standby := harness.NewServer(t, r.Network+".101", func(c net.Conn) {
		spilled.Add(1)
		greet(c)
	})
	primary := listenWithShortQueue(t, r.Network+".100")
	go func() {
		for c, err := primary.Accept(); err == nil; c, err = primary.Accept() {
			go greet(c)
			time.Sleep(2 * interval)
		}
	}()
	connects := harness.Elements("connect", "http://"+primary.Addr().String()+"/", "connect", "http://"+standby.Addr+"/")
	properties := harness.Props("kz:connect.policy", "in-order", "kz:connect.maximum", harness.Itoa(maximum))
	m := r.Run(0, harness.Svc("app", "http.proxy", "http", "/", connects, properties))

	var all sync.WaitGroup
	for i := range clients {
		time.Sleep(interval)
		all.Go(func() {
			if err := awaitGreeting(harness.From(r.Network, i), m.Addr(), 30*time.Second); err != nil {
				t.Errorf("client %d: %v", i, err)
			}
		})
	}
	all.Wait()
	// On a slow machine, the dials that hang until pacing begins can use up the maximum for a moment.
	if n := spilled.Load(); n > maximum/2 {
		t.Errorf("the standby has got %d of %d clients, although the primary is healthy", n, clients)
	}
}

// listenWithShortQueue returns a listener that has a listen queue of 4.
func listenWithShortQueue(t *testing.T, ip string) net.Listener {
	t.Helper()
	l, err := net.ListenTCP("tcp4", &net.TCPAddr{IP: net.ParseIP(ip)})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = l.Close() })
	raw, err := l.SyscallConn()
	if err != nil {
		t.Fatal(err)
	}
	if controlErr := raw.Control(func(fd uintptr) { err = syscall.Listen(int(fd), 4) }); controlErr != nil || err != nil {
		t.Fatal(controlErr, err)
	}
	return l
}

// greet accepts a WebSocket handshake and sends one message. It responds to any other request with 204.
func greet(c net.Conn) {
	defer c.Close()
	req, err := http.ReadRequest(bufio.NewReader(c))
	switch {
	case err != nil:
	case req.Header.Get("Upgrade") == "":
		_, _ = io.WriteString(c, "HTTP/1.1 204 No Content\r\nConnection: close\r\n\r\n")
	default:
		_, _ = fmt.Fprintf(c, "HTTP/1.1 101 Switching Protocols\r\nUpgrade: websocket\r\nConnection: Upgrade\r\n"+
			"Sec-WebSocket-Accept: %s\r\n\r\n\x81\x02hi", harness.AcceptOf(req.Header.Get("Sec-WebSocket-Key")))
		_, _ = io.Copy(io.Discard, c)
	}
}

// slowTLS has a backend that takes 7 s for a TLS handshake, behind an http.proxy with kz:connect.timeout 20 s.
func slowTLS(properties ...string) func(*testing.T, string) error {
	return func(t *testing.T, program string) error {
		r := harness.NewRig(t, 1)
		backend, security := startSlowTLS(t, r.Network+".100", 7*time.Second)
		all := harness.Props(slices.Concat([]string{"kz:connect.timeout", "20 s"}, properties)...)
		r.Members[0].Program = program
		m := r.Run(0, harness.Svc("app", "http.proxy", "http", "/", slowConnect, all+transportTo(backend.Addr))+security)
		return awaitGreeting(harness.Plain, m.Addr(), 25*time.Second)
	}
}

// slowTLSThroughRelay has a member that reaches such a backend only through another. The handshake outlasts the default
// timeouts of both members and of a health check.
func slowTLSThroughRelay(t *testing.T, program string) error {
	t.Helper()
	r := harness.NewRig(t, 2)
	backend, security := startSlowTLS(t, r.Network+".100", 12*time.Second)
	addrs := []string{r.Network + ".100:" + harness.Itoa(harness.FreePort()), backend.Addr}
	for _, m := range r.Members {
		m.Program = program
	}
	r.Settings = harness.Elements("kz:profile", "wan", "kz:key-file", harness.ClusterKey(t))
	r.RunEach(func(i int) string {
		properties := harness.Props("kz:connect.timeout", "20 s", "kz:connect.relay", "on")
		return harness.Svc("app", "http.proxy", "http", "/", slowConnect, properties+transportTo(addrs[i])) + security
	})
	r.SeeOneAnother()
	r.Members[0].WantSum(1, 1, "gateway_upstream_relay_available")
	return awaitGreeting(harness.Plain, r.Members[0].Addr(), 30*time.Second)
}

// A backend whose TLS handshake hangs must not hold a client for the connect timeout while another is healthy.
func TestClientLeavesAFrozenTLSBackendBeforeTheConnectTimeout(t *testing.T) {
	t.Parallel()
	if err := twoTLSBackends(t, harness.Kzfast(t), time.Hour, 0); err != nil {
		t.Error(err)
	}
}

// twoTLSBackends sends a client to a primary and a standby that delay their TLS handshakes. The client gives up long
// before kz:connect.timeout.
func twoTLSBackends(t *testing.T, program string, primaryDelay, standbyDelay time.Duration) error {
	t.Helper()
	r := harness.NewRig(t, 1)
	primaryIP, standbyIP := r.Network+".100", r.Network+".101"
	certificate, security := makeTrustedCertificate(t, primaryIP, standbyIP)
	primary := serveSlowTLS(t, primaryIP, certificate, primaryDelay)
	standby := serveSlowTLS(t, standbyIP, certificate, standbyDelay)
	connects := harness.Elements("connect", "https://"+primary.Addr+"/", "connect", "https://"+standby.Addr+"/")
	properties := harness.Props("kz:connect.policy", "in-order", "kz:connect.timeout", "60 s")
	r.Members[0].Program = program
	m := r.Run(0, harness.Svc("app", "http.proxy", "http", "/", connects, properties)+security)
	return awaitGreeting(harness.Plain, m.Addr(), 30*time.Second)
}

const slowConnect = "<connect>https://backend.test/</connect>"

func transportTo(addr string) string {
	return harness.Elements("connect-options", harness.Elements("tcp.transport", "tcp://"+addr))
}

// startSlowTLS starts a backend.test that delays each TLS handshake. It also returns the element that trusts it.
func startSlowTLS(t *testing.T, ip string, delay time.Duration) (_ *harness.Server, security string) {
	t.Helper()
	certificate, security := makeTrustedCertificate(t, "backend.test")
	return serveSlowTLS(t, ip, certificate, delay), security
}

func makeTrustedCertificate(t *testing.T, hosts ...string) (_ tls.Certificate, security string) {
	t.Helper()
	store, authority := harness.MakeCertificate(t, hosts...)
	certificate, err := tls.LoadX509KeyPair(store, store)
	if err != nil {
		t.Fatal(err)
	}
	e := harness.Elements
	return certificate, e("security", e("truststore", e("file", authority)))
}

func serveSlowTLS(t *testing.T, ip string, certificate tls.Certificate, delay time.Duration) *harness.Server {
	t.Helper()
	return harness.NewServer(t, ip, func(c net.Conn) {
		select {
		case <-time.After(delay):
			greet(tls.Server(c, &tls.Config{Certificates: []tls.Certificate{certificate}}))
		case <-t.Context().Done():
			_ = c.Close()
		}
	})
}

// memberAtItsMaximum fills one member of three, whose next clients wait in vain. Its backend is healthy.
func memberAtItsMaximum(t *testing.T, program string) error {
	t.Helper()
	const full, maximum = 2, 5
	f := startAppFleet(t, fleetOptions{
		programs: threeOf(program),
		service:  []string{"kz:connect.maximum", harness.Itoa(maximum), "kz:handover.wait", "1 s"},
	})
	users := f.newUsers(250)
	openAt := func(member, user int) *harness.WSConn {
		addr := f.Members[member].Addr()
		c, err := harness.Open(users[user%len(users)].dial, addr, "ws://"+addr+"/member/")
		if err != nil {
			return nil // a rejection is an outcome too
		}
		t.Cleanup(func() { _ = c.Close() })
		return c
	}
	var all sync.WaitGroup
	defer all.Wait()
	f.provokeVerdict(full, func(n int) {
		if n%2 == 0 {
			all.Go(func() { openAt(full, n) })
		} else if c := openAt(0, n); c != nil {
			_, _ = illness.Request(c, illness.Hello)
			illness.Leave(c)
		}
	})
	for _, m := range f.Members {
		m.WantAlarm(t, "member_failing")
		for _, a := range m.Alarms(t) {
			namesLimit := strings.Contains(a.Text, "kz:connect.maximum") && strings.Contains(a.Remedy, "raise <kz:connect.maximum>")
			if a.Name == "member_failing" && (!namesLimit || strings.Contains(a.Remedy, "check the backend")) {
				return fmt.Errorf("%s has the alarm %+v", m.Name, a)
			}
		}
	}
	return nil
}
