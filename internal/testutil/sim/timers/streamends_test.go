//go:build linux

package timers

import (
	"errors"
	"io"
	"net"
	"net/netip"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/kzfast/kzfast/internal/testutil/sim/kernel"
)

func (r *rig) dialEntrance() *net.TCPConn {
	c, err := net.Dial("tcp", strings.TrimPrefix(streamEntrance, "tcp://"))
	r.must(err)
	return c.(*net.TCPConn)
}

// onEachRoute runs a test for each of streamRoutes.
func onEachRoute(t *testing.T, test func(r *rig, start func(*rig) []*member)) {
	for name, start := range streamRoutes {
		t.Run(name, func(t *testing.T) { simulate(t, func(r *rig) { test(r, start) }) })
	}
}

// gatewayOn returns the gateway on the host, or else the first one.
func gatewayOn(host string, gateways []*member) *member {
	return gateways[max(slices.IndexFunc(gateways, func(m *member) bool { return m.host.Name == host }), 0)]
}

func TestGreetingAndResetBeforeTheConnectIsPolled(t *testing.T) {
	const greeting, delay = "421 too many connections\r\n", 50 * time.Millisecond
	onEachRoute(t, func(r *rig, start func(*rig) []*member) {
		r.listen("operator", func(l net.Listener) {
			for c, err := l.Accept(); err == nil; c, err = l.Accept() {
				_, _ = io.WriteString(c, greeting) // A probe may have left.
				r.must(errors.Join(c.(*net.TCPConn).SetLinger(0), c.Close()))
			}
		})
		inner := gatewayOn("inner", start(r))
		time.Sleep(5 * time.Second)
		isDialing := false
		r.Filter(func(p kernel.Packet) kernel.Verdict {
			if p.To != netip.AddrPortFrom(r.Host("operator").Addr, 80) || isDialing {
				return kernel.Verdict{}
			}
			isDialing = true
			return kernel.Verdict{Delay: delay}
		})
		c := r.dialEntrance()
		for !isDialing {
			time.Sleep(delay / 10)
		}
		inner.Pause()
		time.Sleep(2 * delay)
		inner.Resume()
		if got, err := io.ReadAll(c); string(got) != greeting || !errors.Is(err, syscall.ECONNRESET) {
			r.errorf("the client reads %q, then %v; want the greeting, then a reset", got, err)
		}
	})
}

func TestStreamWithoutABackendIsReset(t *testing.T) {
	onEachRoute(t, func(r *rig, start func(*rig) []*member) {
		backend := r.serveTCPEcho("operator")
		start(r)
		time.Sleep(5 * time.Second)
		backend.Kill()
		download, upload := r.dialEntrance(), r.dialEntrance()
		_, err := io.WriteString(upload, "a file")
		r.must(errors.Join(err, upload.CloseWrite()))
		r.wantReset("silent client", download)
		r.wantReset("uploading client", upload)
	})
}

func TestRejectedStreamIsReset(t *testing.T) {
	simulate(t, func(r *rig) {
		m := r.start("outer", service("echo", streamEntrance, "echo", "accept-options", elements("kz:client.deny", "0.0.0.0/0")))
		r.wantReset("denied client", r.dialEntrance())

		r.must(m.Reload(strings.Replace(m.config, "0.0.0.0/0", "192.0.2.1", 1)))
		m.mustRun("drain --force")
		time.Sleep(2 * time.Second)
		r.wantReset("client of a draining gateway", r.dialEntrance())
	})
}

func TestUpgradeResetsTheActiveStreamOfADeniedClient(t *testing.T) {
	simulate(t, func(r *rig) {
		r.serveTCPEcho("operator")
		m := streamRoutes["one proxy"](r)[0]
		client := r.dialEntrance()
		_, err := io.WriteString(client, "a line")
		r.must(err)
		time.Sleep(time.Second)
		denying := service("app", streamEntrance, "proxy", "connect", streamBackend, "accept-options", elements("kz:client.deny", "0.0.0.0/0"))
		r.must(m.Reload(document(m.host, settings("kz:loops", "2")+denying)))
		r.wantReset("client", client)
	})
}

func TestPausedUploadIsNotCompleted(t *testing.T) {
	for name, cut := range map[string]func(*member){
		"a shutdown": func(m *member) { m.Terminate() },
		"a drain":    func(m *member) { m.mustRun("drain --force --deadline 4s") },
		"a kick":     func(m *member) { m.mustRun("kick --yes client=0.0.0.0/0") },
		"a removed service": func(m *member) {
			m.r.must(m.Reload(document(m.host, service("other", "tcp://{ip}:91", "echo"))))
		},
		"an upgrade without the service": func(m *member) {
			// A change of the number of loops needs a new process.
			m.r.must(m.Reload(document(m.host, settings("kz:loops", "2")+service("other", "tcp://{ip}:91", "echo"))))
		},
	} {
		for _, host := range []string{"outer", "inner"} {
			t.Run(name+"/"+host, func(t *testing.T) {
				onEachRoute(t, func(r *rig, start func(*rig) []*member) {
					uploads := make(chan net.Conn, 1)
					server := r.listen("operator", func(l net.Listener) {
						for c, err := l.Accept(); err == nil; c, err = l.Accept() {
							if n, _ := c.Read(make([]byte, 100)); n > 0 { // A probe sends nothing.
								uploads <- c
							}
						}
					})
					gateways := start(r)
					time.Sleep(5 * time.Second)
					client := r.dialEntrance()
					_, err := io.WriteString(client, "half of a file")
					r.must(err)
					backend := <-uploads
					time.Sleep(time.Minute)
					cut(gatewayOn(host, gateways))
					server.Do(func() { r.wantReset("backend", backend) })
					r.wantReset("client", client)
				})
			})
		}
	}
}
