//go:build linux

package streams

import (
	"fmt"
	"os"
	"os/exec"
	"strings"
	"syscall"
	"time"

	"github.com/kzfast/kzfast/e2e/harness"
)

// kzfast returns the path of the route's program.
func (r *run) kzfast() string {
	if r.via == latestRelease {
		return harness.Latest.Program(r.t)
	}
	return harness.Kzfast(r.t)
}

func (r *run) startGateways(keystore string) {
	for i, service := range r.services() {
		m := r.rig.Members[i]
		switch r.event {
		case upgrade:
			m.Install(r.kzfast())
		case upgradeOfLatest:
			m.Install(harness.Latest.Program(r.t))
		default:
			m.Program = r.kzfast()
		}
		r.writeFile(m.Name+".xml", r.config(m, service, keystore))
		r.rig.LaunchAgain(m)
		m.WaitFor(harness.Started, 0, harness.Patience)
	}
	if r.layout.link == reverseLink {
		r.rig.Members[0].WaitFor("name bound", 0, harness.Patience)
	}
}

// services returns the service element of each gateway, the outer one first.
func (r *run) services() []string {
	accept, connect := uri(r.accept, r.entrance()), uri(r.connect, r.serverAddr)
	switch r.layout.link {
	case webSocketLink:
		link := uri(webSocket, r.rig.Members[1].Addr())
		var options string
		if r.accept == webSocket {
			// The inner gateway does not serve the host that the client has asked for.
			options = harness.Elements("kz:connect.host", "back-end")
		}
		return []string{service(accept, link, "connect-options", options), service(link, connect)}
	case reverseLink:
		const name = "tcp://inner.test:80" // It is never resolved.
		options := harness.Elements("kz:reverse", uri(webSocket, r.rig.BrokerAddr(203))+"tunnel", "kz:reverse.key", r.suite.tunnelKey)
		return []string{service(accept, name, "connect-options", options), service(name, connect, "accept-options", options)}
	}
	return []string{service(accept, connect)}
}

func uri(t transport, addr string) string {
	switch t {
	case tlsSocket:
		return "ssl://" + addr
	case unixSocket:
		return "tcp://unix:" + addr
	case webSocket:
		return "ws://" + addr + "/"
	}
	return "tcp://" + addr
}

// service returns a proxy service. The list more alternates between the names and the contents of further elements.
func service(accept, connect string, more ...string) string {
	children := append([]string{"name", "story", "accept", accept, "connect", connect, "type", "proxy"}, more...)
	return harness.Elements("service", harness.Elements(children...))
}

func (r *run) config(m *harness.Member, service, keystore string) string {
	settings := harness.Elements("kz:loops", "2", "kz:access.log", r.accessLog(m))
	settings += harness.Elements("kz:drain.timeout", fmt.Sprintf("%d ms", r.event.deadline().Milliseconds()))
	if r.event == drain {
		settings += harness.Elements("kz:drain.mode", "gradual")
	}
	children := service
	if keystore != "" {
		children += "<security><keystore><file>" + keystore + "</file></keystore></security>"
	}
	children += harness.Elements("kz:gateway", settings)
	return `<gateway-config xmlns:kz="urn:kzfast:config:1" kz:defaults="1.5">` + children + "</gateway-config>\n"
}

func (r *run) accessLog(m *harness.Member) string { return r.file(m.Name + ".access") }

// operateGateways causes the event. A drain or shutdown is that of one gateway, and a reload or upgrade that of all.
func (r *run) operateGateways() {
	switch stopping := r.stopping(); {
	case r.event.isShutdown():
		r.stoppedAt = timeExit(stopping.Process)
		stopping.Signal(syscall.SIGTERM)
	case r.event.isDrain():
		stopping.Operate(r.kzfast(), "drain", "--force", "--deadline", r.event.deadline().String())
	default:
		for _, m := range r.rig.Members {
			r.reloadGateway(m)
		}
	}
}

// stopping returns the gateway that a drain or shutdown applies to.
func (r *run) stopping() *harness.Member {
	if r.layout.stopsInner {
		return r.rig.Members[1]
	}
	return r.rig.Members[0]
}

// restartGateway waits for the end of a shutdown, and starts that gateway again.
func (r *run) restartGateway() {
	m, outer := r.stopping(), r.rig.Members[0]
	m.Exit(harness.Patience)
	mark := outer.Mark()
	r.rig.LaunchAgain(m)
	m.WaitFor(harness.Started, m.Began, harness.Patience)
	if r.layout.link == reverseLink {
		outer.WaitFor("name bound", mark, harness.Patience)
	}
}

func (r *run) reloadGateway(m *harness.Member) {
	if r.event.isUpgrade() {
		// A gateway whose program has been replaced executes it at the next reload.
		harness.Output(r.t, exec.Command("cp", "--remove-destination", r.kzfast(), m.Program))
	}
	m.Reload()
	running, err := os.Readlink(fmt.Sprintf("/proc/%d/exe", m.Cmd.Process.Pid))
	must(r.t, err)
	if strings.HasSuffix(running, "(deleted)") {
		r.t.Fatalf("%s still runs its old program", m.Name)
	}
}

// observeGateways adds the duration of a shutdown and the access logs to the outcome.
func (r *run) observeGateways() {
	if !r.isKzfast() {
		return
	}
	if r.event.isShutdown() {
		stoppedAt := awaitResult(r, "the gateway's exit", r.stoppedAt)
		r.outcome.shutdown = stoppedAt.Sub(r.eventAt)
		if r.client != nil && r.client.Ended() {
			r.outcome.afterCut = min(stoppedAt.Sub(<-r.client.exitedAt), r.outcome.shutdown)
		}
	}
	isMarked := func() bool { return strings.Contains(r.readAccessLogs(), "delivery=incomplete") }
	if r.outcome.lateWrites > 0 && r.via == workingTree {
		harness.Holds(5*time.Second, isMarked) // The log is written in the background.
	}
	r.outcome.isMarked = isMarked()
	r.outcome.logs = r.readAccessLogs()
	if r.client != nil {
		r.outcome.logs += r.client.Tail(3)
	}
}

func (r *run) readAccessLogs() string {
	var all []byte
	for _, m := range r.rig.Members {
		text, _ := os.ReadFile(r.accessLog(m))
		all = append(all, text...)
	}
	return string(all)
}
