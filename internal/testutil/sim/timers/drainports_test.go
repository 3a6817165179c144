//go:build linux

package timers

import (
	"net"
	"strings"
	"testing"
	"time"
)

// openPorts returns those of the ports that accept connections.
func (m *member) openPorts(ports string) string {
	var open []string
	for port := range strings.FieldsSeq(ports) {
		if c, err := net.Dial("tcp", net.JoinHostPort(m.ip, port)); err == nil {
			c.Close()
			open = append(open, port)
		}
	}
	return strings.Join(open, " ")
}

func TestDrainDecidesForEachPort(t *testing.T) {
	const (
		balancer, balancee, pages, webSockets, tcp = "80", "81", "82", "83", "84"

		serving = balancer + " " + balancee + " " + pages
		all     = serving + " " + webSockets + " " + tcp
	)
	for name, tt := range map[string]struct {
		settings, balancerMode string
		isRoundRobin           bool
		want                   string
	}{
		"finish":                     {settings("kz:drain.mode", "finish"), "auto", false, serving},
		"gradual":                    {settings("kz:drain.mode", "gradual"), "auto", true, serving},
		"round robin":                {settings("kz:drain.mode", "finish"), "auto", true, ""},
		"round robin with redirects": {settings("kz:drain.mode", "finish"), "redirect", true, serving},
		"kept ports":                 {settings("kz:drain.mode", "finish", "kz:drain.ports", "keep"), "auto", false, all},
	} {
		t.Run(name, func(t *testing.T) {
			simulate(t, func(r *rig) {
				if r.SetName("app.test", r.Host(memberHost(0))); tt.isRoundRobin {
					r.SetName("app.test", r.Host(memberHost(0)), r.Host(memberHost(1)))
				}
				m := r.startCluster(2, tt.settings+
					service("balancer", "ws://app.test/", "balancer", "properties", elements("kz:balancer.mode", tt.balancerMode),
						"accept-options", elements("tcp.bind", "{ip}:"+balancer))+
					service("balancee", "ws://{ip}:"+balancee+"/", "echo", "balance", "ws://app.test/")+
					service("pages", "http://{ip}:"+pages+"/", "http.proxy", "connect", "http://app.test/")+
					service("sockets", "ws://{ip}:"+webSockets+"/", "echo")+
					service("stream", "tcp://{ip}:"+tcp, "echo"))[0]
				wantOpen := func(when, want string) {
					if got := m.openPorts(all); got != want {
						r.errorf("%s, the ports %q are open, want %q", when, got, want)
					}
				}
				m.mustRun("drain")
				time.Sleep(5 * time.Second)
				wantOpen("in the drain", tt.want)
				r.must(m.Reload(m.config))
				wantOpen("after a reload", tt.want)
				r.must(m.Upgrade())
				wantOpen("after an upgrade", tt.want)
				m.mustRun("undrain")
				wantOpen("after the drain", all)
			})
		})
	}
}
