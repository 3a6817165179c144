//go:build linux

package soak

import (
	"bufio"
	"regexp"
	"strings"

	"github.com/kzfast/kzfast/e2e/harness"
)

// A chaosWait is a state in which a gateway has a client, but no backend has.
type chaosWait string

const (
	waitQueued   chaosWait = "queued" // behind kz:connect.maximum
	waitHandover chaosWait = "in a handover"
	waitIdle     chaosWait = "idle" // on a keep-alive connection; the flow is its next request
)

// chaosWaiters are the kinds of clients that a withdrawal finds waiting. Each comes in plain text and over TLS.
var chaosWaiters = map[chaosWait][]chaosKind{
	waitQueued: {
		{"WebSocket", routeQueueSocket, modeEcho, isWebSocket, overAny, runChaosWebSocket},
		{"forwarded handshake", routeQueueForward, modeEcho, isWebSocket, overAny, runChaosWebSocket},
		{"WebSocket through http.proxy", routeQueueWeb, modeEcho, isWebSocket | isHTTPProxied, overAny, runChaosWebSocket},
		{"HTTP/1.1 upload", routeQueueWeb, modeUpload, isRequest, overAny, runChaosHTTP11},
		{"TCP echo", routeQueueTCP, modeEcho, isTCP, overAny, runChaosTCP},
	},
	waitHandover: {
		{"WebSocket", routeHandoverSocket, modeEcho, isWebSocket, overAny, runChaosWebSocket},
		{"WebSocket through http.proxy", routeHandoverWeb, modeEcho, isWebSocket, overAny, runChaosWebSocket},
	},
	waitIdle: {
		{"WebSocket", routeQueueSocket, modeEcho, isWebSocket, overAny, runChaosWebSocket},
		{"HTTP/1.1 upload", routeQueueWeb, modeUpload, isRequest, overAny, runChaosHTTP11},
	},
}

// chaosPage is the request that leaves a keep-alive connection idle.
var chaosPage = chaosKind{"HTTP/1.1 page", routeQueueWeb, modeDownload, isRequest, overAny, nil}

// chaosCued has a piece for before the wait, one that the gateway has to hold, and one for after the reload.
var chaosCued = chaosShape{name: "cued", pieces: 3, size: 200}

// waitingServices have no other clients than those of withdrawals, and backends that no other operation stops.
func (p *chaosTopology) waitingServices(g *chaosGateway) string {
	service := func(via chaosRoute, kind, scheme string, backend *chaosServer, options string, properties ...string) string {
		uris := p.both("accept", scheme, g.IP, string(via)) + harness.Elements("connect", scheme+"://"+backend.Addr+"/")
		return chaosService("waiting "+strings.Trim(string(via), "/"), kind, uris,
			harness.Props(append(properties, "kz:user.header", chaosUserHeader)...), options, chaosLoginRequired, g.access.originConstraints())
	}
	forward := harness.Elements("connect-options", harness.Elements("kz:connect.request", "client"))
	tcp := harness.Elements("accept", "tcp://{ip}:"+harness.Itoa(p.queueRawPort), "accept", "ssl://{ip}:"+harness.Itoa(p.queueSecureRawPort),
		"connect", "tcp://"+p.queueTCP.Addr)
	return service(routeQueueSocket, "proxy", "ws", p.queueWeb, "", "kz:connect.maximum", "1") +
		service(routeQueueForward, "proxy", "ws", p.queueWeb, forward, "kz:connect.maximum", "1") +
		service(routeQueueWeb, "http.proxy", "http", p.queueWeb, "", "kz:connect.maximum", "1") +
		chaosService("waiting queue-tcp", "proxy", tcp, harness.Props("kz:connect.maximum", "1")) +
		service(routeHandoverSocket, "proxy", "ws", p.handovers[g.Name], "", "kz:handover", "resume") +
		service(routeHandoverWeb, "http.proxy", "http", p.handovers[g.Name], "", "kz:handover", "resume")
}

var chaosWaitingSample = regexp.MustCompile(`(?m)^gateway_upstream_waiting\{.*service="waiting .* (\d+)$`)

// countWaiting returns how many clients of the waiting services g reports as queued or in a handover.
func (g *chaosGateway) countWaiting() (n int) {
	g.file.Lock()
	defer g.file.Unlock()
	_, text, _ := g.get("/metrics") // a gateway that is down has none
	for _, sample := range chaosWaitingSample.FindAllStringSubmatch(text, -1) {
		n += int(harness.Atoi(g.T, sample[1]))
	}
	return n
}

// stage brings guests and bystanders into every wait. It reports false if another operation has taken the member away.
func (w *chaosWithdrawal) stage() bool {
	w.start(waitIdle, w.idleUntilReleased)
	if !w.await("the first responses", func() bool { return int(w.idle.Load()) == len(w.waiters[waitIdle]) }) {
		return false
	}

	var served []*chaosFlow
	occupied := make(map[chaosRoute]bool)
	for _, kind := range chaosWaiters[waitQueued] {
		if !occupied[kind.via] {
			occupied[kind.via] = true
			f := w.newFlow(kind, "occupying", chaosBystander, overPlain)
			served = append(served, f)
			w.clients.Go(func() { kind.run(w.chaosRun, f) })
		}
	}
	w.start(waitHandover, w.runFlow)
	served = append(served, w.waiters[waitHandover]...)
	if !w.await("the backends to have their clients", func() bool { return haveAllArrived(served) }) {
		return false
	}

	w.start(waitQueued, w.runFlow)
	w.stopBackend()
	want := len(w.waiters[waitQueued]) + len(w.waiters[waitHandover])
	return w.await(harness.Itoa(want)+" waiting clients", func() bool { return w.gateway.countWaiting() == want })
}

func haveAllArrived(flows []*chaosFlow) bool {
	for _, f := range flows {
		if f.arrivals.Load() == 0 {
			return false
		}
	}
	return true
}

// start runs a plain guest, a bystander and a secure guest of each kind that can be in the wait.
func (w *chaosWithdrawal) start(wait chaosWait, run func(*chaosFlow)) {
	for _, kind := range chaosWaiters[wait] {
		flows := []*chaosFlow{w.newFlow(kind, string(wait), chaosBystander, overAny...)}
		if kind.traits&w.rule.exempt == 0 {
			kind.traits |= isGuest
			flows = append(flows, w.newFlow(kind, string(wait), w.guest, overPlain), w.newFlow(kind, string(wait), w.guest, overAnyTLS...))
		}
		for _, f := range flows {
			w.clients.Go(func() { run(f) })
		}
		w.waiters[wait] = append(w.waiters[wait], flows...)
	}
}

// newFlow plans a flow that only its cues hold back. The withdrawal as a whole waits for the pacer.
func (w *chaosWithdrawal) newFlow(kind chaosKind, state string, id chaosIdentity, securities ...chaosSecurity) *chaosFlow {
	kind.name, kind.securities = kind.name+" of "+id.user+", "+state, securities
	f := w.chaosRun.newFlow(kind, chaosCued, w.gateway, w.random)
	f.identity, f.pacer = id, new(chaosPacer)
	f.cues = map[int]<-chan struct{}{1: w.backendGone, 2: w.released}
	return f
}

func (w *chaosWithdrawal) runFlow(f *chaosFlow) { f.run(w.chaosRun, f) }

// idleUntilReleased fetches a page, and runs f on the same connection after the reload.
func (w *chaosWithdrawal) idleUntilReleased(f *chaosFlow) {
	kind := chaosPage
	kind.securities = []chaosSecurity{f.security}
	page := w.chaosRun.newFlow(kind, chaosBrief, w.gateway, f.random)
	page.identity, page.pacer = f.identity, f.pacer
	conn, err := w.connect(page)
	if err == nil {
		defer conn.Close()
		_, err = w.exchange(conn, bufio.NewReader(conn), page, "HTTP/1.1")
	}
	if page.finish(err); err != nil {
		f.finish(endRefused)
		return
	}
	w.idle.Add(1)
	<-w.released
	f.idleConn = conn
	w.runFlow(f)
}
