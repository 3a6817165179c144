//go:build linux

package soak

import (
	"cmp"
	"context"
	"net/http"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/kzfast/kzfast/e2e/harness"
)

// A chaosStep is an operation with what the seed has chosen for it.
type chaosStep struct {
	run     func(c *chaosRun, s chaosStep)
	at      time.Duration // when it begins
	gateway *chaosGateway // that it acts on, if on a gateway
	hold    time.Duration // until it is undone
	variant int
}

// chaosOperations are the operations of every seed.
var chaosOperations = []struct {
	times int
	run   func(c *chaosRun, s chaosStep)
}{
	{3, (*chaosRun).reloadSame},
	{2, (*chaosRun).replaceProgram},
	{1, (*chaosRun).reloadOtherLoops},
	{1, (*chaosRun).reloadWithoutService},
	{2, (*chaosRun).reloadBadFile},
	{2, (*chaosRun).drain},
	{1, (*chaosRun).terminate},
	{1, (*chaosRun).kill},
	{3, (*chaosRun).restartChat},
	{2, (*chaosRun).crashBackend},
	{2, (*chaosRun).moveBackend},
	{1, (*chaosRun).moveMember},
	{2, (*chaosRun).disturbDNS},
	{1, (*chaosRun).failProbes},
	{1, (*chaosRun).changeMemory},
	{2, (*chaosRun).cutLine},
	{1, (*chaosRun).cutOffMember},
	{1, (*chaosRun).replaceMember},
	{1, (*chaosRun).drainWithoutBalancer},
	{1, withdrawal(ruleAddress, eventReload)},
	{1, withdrawal(ruleAddress, eventUpgrade)},
	{1, withdrawal(ruleUser, eventReload)},
	{1, withdrawal(ruleUser, eventUpgrade)},
	{1, withdrawal(ruleOrigin, eventReload)},
	{1, withdrawal(ruleOrigin, eventUpgrade)},
}

// schedule spreads the operations over the gateways, and evenly over the phases. The repetitions of one take its variants
// in turn.
func (c *chaosRun) schedule() (steps []chaosStep) {
	random, gateways := chaosRandom(c.seed, 0), c.all()
	between := func(least, most time.Duration) time.Duration {
		return least + time.Duration(random.Int64N(int64(most-least)))
	}
	for _, o := range chaosOperations {
		first := random.IntN(2)
		for i := range o.times {
			steps = append(steps, chaosStep{
				run: o.run, gateway: gateways[random.IntN(len(gateways))],
				hold: between(time.Second/5, 3*time.Second/2), variant: (first + i) % 2,
			})
		}
	}
	for turn, i := range random.Perm(len(steps)) {
		p := chaosPhases[turn%len(chaosPhases)]
		lead := (p.to - p.from) / 4 // in which the gateways adapt to the load
		steps[i].at = between(p.from+lead, min(p.to, chaosSpan-time.Second))
	}
	return steps
}

// A chaosEvent is a line of the timeline: a period in which an operation had the rights of its kind.
type chaosEvent struct {
	kind           chaosEventKind
	target, detail string
	began, ended   time.Time
}

type chaosEventKind string

const (
	eventReload         chaosEventKind = "reload"
	eventUpgrade        chaosEventKind = "reload by execve"
	eventBadReload      chaosEventKind = "reload of a bad file"
	eventServiceRemoved chaosEventKind = "spare service removed"
	eventWithdrawal     chaosEventKind = "access withdrawn"
	eventLateWithdrawal chaosEventKind = "access withdrawn during a shutdown"
	eventDrain          chaosEventKind = "drain, undrain"
	eventDrainDeadline  chaosEventKind = "drain with a deadline, undrain"
	eventTerminate      chaosEventKind = "SIGTERM, restart"
	eventKill           chaosEventKind = "SIGKILL, restart"
	eventHandover       chaosEventKind = "restart with handover"
	eventBackendCrash   chaosEventKind = "crash, restart"
	eventBackendMove    chaosEventKind = "crash, restart at another address"
	eventDNS            chaosEventKind = "DNS disturbed"
	eventStaleAddress   chaosEventKind = "DNS disturbed after a move"
	eventProbesFail     chaosEventKind = "health checks fail"
	eventMemoryLimit    chaosEventKind = "memory limit lowered, raised"
	eventLineCut        chaosEventKind = "connections cut"
	eventLineOutage     chaosEventKind = "connections cut during a long upgrade"

	eventCutOff          chaosEventKind = "refuses its member"
	eventRelaying        chaosEventKind = "serves through a peer"
	eventBackendDrain    chaosEventKind = "backend drained, undrained"
	eventBalancerRemoved chaosEventKind = "balancer removed"
)

// begin opens an event on the timeline.
func (c *chaosRun) begin(kind chaosEventKind, target, detail string) *chaosEvent {
	c.mu.Lock()
	defer c.mu.Unlock()
	e := &chaosEvent{kind: kind, target: target, detail: detail, began: time.Now()}
	c.events = append(c.events, e)
	return e
}

func (c *chaosRun) finish(e *chaosEvent) {
	c.mu.Lock()
	defer c.mu.Unlock()
	e.ended = time.Now()
}

// wasUnder reports whether an event of one of the kinds has acted on the target at any moment since a time.
func (c *chaosRun) wasUnder(target string, kinds []chaosEventKind, since time.Time) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return slices.ContainsFunc(c.events, func(e *chaosEvent) bool {
		return e.target == target && slices.Contains(kinds, e.kind) && (e.ended.IsZero() || e.ended.After(since))
	})
}

// failUnlessStopped reports a fault of e, unless a signal has stopped its gateway meanwhile.
func (c *chaosRun) failUnlessStopped(e *chaosEvent, format string, args ...any) {
	if !c.wasUnder(e.target, []chaosEventKind{eventTerminate, eventKill}, e.began) {
		c.failf("%s: %s: "+format, append([]any{e.target, e.kind}, args...)...)
	}
}

// anyStatus lets a command fail.
const anyStatus = -2

// command runs a command of kzfast for the gateway of e, and returns its output. It has to end, even if the gateway does.
func (c *chaosRun) command(e *chaosEvent, wantStatus int, args ...string) string {
	ctx, cancel := context.WithTimeout(context.Background(), harness.Patience)
	defer cancel()
	for {
		cmd := exec.CommandContext(ctx, harness.Kzfast(c.t), append(args, "--config", filepath.Join(c.Dir, e.target+".xml"))...)
		out, _ := cmd.CombinedOutput()
		switch status := cmd.ProcessState.ExitCode(); {
		case ctx.Err() != nil:
			c.failf("%s: kzfast %v hangs: %s", e.target, args, out)
		case strings.Contains(string(out), "a reload is in progress"): // the last steps of one by SIGHUP, behind its log line
			continue
		case status != wantStatus && wantStatus != anyStatus:
			c.failUnlessStopped(e, "kzfast %v: exit status %d, want %d: %s", args, status, wantStatus, out)
		}
		return string(out)
	}
}

var chaosReloadReport = regexp.MustCompile(`reloaded in \d+ ms: .*`)

// reload changes the configuration of the step's gateway and reloads it, by command or by signal. It returns what the
// gateway reports, or "" if the reload has not succeeded.
func (c *chaosRun) reload(s chaosStep, kind chaosEventKind, what string, change func(g *chaosGateway)) (report string) {
	g := s.gateway
	g.file.Lock()
	defer g.file.Unlock()
	change(g)
	c.configure(g)
	e := c.begin(kind, g.Name, []string{"by command, ", "by SIGHUP, "}[s.variant]+what)
	defer c.finish(e)
	if s.variant == 0 {
		return chaosReloadReport.FindString(c.command(e, 0, "reload"))
	}
	from := g.Mark()
	_ = g.Cmd.Process.Signal(syscall.SIGHUP) // another operation may just have ended it
	harness.Holds(harness.Patience, func() bool {
		text := g.Text(from)
		return g.Ended() || strings.Contains(text, harness.Started) || strings.Contains(text, "not reloaded")
	})
	if text := g.Text(from); !strings.Contains(text, harness.Started) || strings.Contains(text, "not reloaded") {
		c.failUnlessStopped(e, "not reloaded:\n%s", g.Tail(5))
	}
	return chaosReloadReport.FindString(g.Text(from))
}

func (c *chaosRun) reloadSame(s chaosStep) {
	c.reload(s, eventReload, "same file", func(*chaosGateway) {})
	c.reload(s, eventReload, "proxies renamed", func(g *chaosGateway) { g.renamed = !g.renamed })
}

func (c *chaosRun) replaceProgram(s chaosStep) {
	c.reload(s, eventUpgrade, "new program", func(g *chaosGateway) { g.ReplaceProgram() })
}

// reloadOtherLoops never exceeds the usual number: a gateway keeps the listening sockets of the most loops that it has had.
func (c *chaosRun) reloadOtherLoops(s chaosStep) {
	for _, loops := range []int{1, chaosLoops} {
		c.reload(s, eventUpgrade, "kz:loops "+harness.Itoa(loops), func(g *chaosGateway) { g.loops = loops })
		time.Sleep(s.hold)
	}
}

func (c *chaosRun) reloadWithoutService(s chaosStep) {
	s.gateway = c.memberOf(s)
	defer c.finish(c.begin(eventServiceRemoved, s.gateway.Name, ""))
	c.reload(s, eventReload, "one service less", func(g *chaosGateway) { g.noSpare = true })
	time.Sleep(s.hold)
	c.reload(s, eventReload, "one service more", func(g *chaosGateway) { g.noSpare = false })
	s.gateway.life.Lock() // a gateway that is stopping has refused that reload, and lacks the service until it has restarted
	defer s.gateway.life.Unlock()
}

// reloadBadFile adds a service of an unknown type, or one on the port of the feed.
func (c *chaosRun) reloadBadFile(s chaosStep) {
	g := s.gateway
	g.file.Lock()
	defer g.file.Unlock()
	defer c.configure(g)
	bad := []struct {
		what, kind string
		status     int
	}{{"(unknown type)", "ecko", harness.ExitFailed}, {"(port taken)", "echo", 1}}[s.variant]
	c.Configure(g.Member, c.configOf(g)+chaosService("bad", bad.kind, harness.Elements("accept", "ws://"+c.feedAddr+"/")))
	e := c.begin(eventBadReload, g.Name, bad.what)
	defer c.finish(e)
	c.command(e, bad.status, "reload")
}

// drain drains a gateway, with or without a deadline, and takes that back. What each command confirms has to hold.
func (c *chaosRun) drain(s chaosStep) {
	g := s.gateway
	g.draining.Lock()
	defer g.draining.Unlock()
	kind, args := eventDrain, []string{"drain", "--force"}
	if s.variant == 1 {
		kind, args = eventDrainDeadline, append(args, "--wait", "--deadline", chaosDeadline.String())
	}
	e := c.begin(kind, g.Name, "")
	defer c.finish(e)
	c.command(e, 0, args...)
	time.Sleep(s.hold)
	c.wantReadiness(e, g, http.StatusServiceUnavailable)
	c.command(e, 0, "undrain")
	c.wantReadiness(e, g, http.StatusOK)
}

func (c *chaosRun) wantReadiness(e *chaosEvent, g *chaosGateway, want int) {
	g.file.Lock()
	defer g.file.Unlock()
	if status, body, err := g.get("/ready"); status != want {
		c.failUnlessStopped(e, "/ready is %d, want %d: %s %v", status, want, body, err)
	}
}

func (c *chaosRun) terminate(s chaosStep) { c.restart(s, eventTerminate, syscall.SIGTERM, nil) }
func (c *chaosRun) kill(s chaosStep)      { c.restart(s, eventKill, syscall.SIGKILL, nil) }

// restart signals a gateway, whatever else it is doing, and starts it again when it has ended, after change unless that is nil.
func (c *chaosRun) restart(s chaosStep, kind chaosEventKind, signal syscall.Signal, change func(*chaosGateway)) {
	g := s.gateway
	g.life.Lock()
	defer g.life.Unlock()
	e := c.begin(kind, g.Name, "")
	defer c.finish(e)
	g.Signal(signal)
	if status := g.Exit(harness.Patience); signal == syscall.SIGTERM && status != 0 && !c.hitExec(e, g) {
		c.failf("%s: %v after SIGTERM, want exit status 0:\n%s", g.Name, g.Cmd.ProcessState, g.Tail(5))
	}
	time.Sleep(s.hold / 2)
	g.file.Lock()
	defer g.file.Unlock()
	if change != nil {
		change(g)
	}
	c.UpAgain(g.Member)
}

// hitExec reports whether the SIGTERM of e has killed g while a reload was executing the program anew, before that could
// handle signals. The manual names this, and e counts as a kill then.
func (c *chaosRun) hitExec(e *chaosEvent, g *chaosGateway) bool {
	if !c.wasUnder(e.target, inUpgrade, e.began) || g.Cmd.ProcessState.Sys().(syscall.WaitStatus).Signal() != syscall.SIGTERM {
		return false
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	e.kind = eventKill
	return true
}

func (c *chaosRun) restartChat(s chaosStep) {
	chat := c.chats[s.variant]
	chat.restarting.Lock()
	defer chat.restarting.Unlock()
	defer c.finish(c.begin(eventHandover, chat.name, ""))
	chat.handOver()
	time.Sleep(s.hold)
	c.relocate(chat)
	chat.comeBack()
}

// crashBackend resets the connections of the web or the TCP server, which is then down for a moment.
func (c *chaosRun) crashBackend(s chaosStep) { c.crash(s, eventBackendCrash, func(*chaosServer) {}) }

func (c *chaosRun) crash(s chaosStep, kind chaosEventKind, meanwhile func(*chaosServer)) {
	backend := []*chaosServer{c.web, c.tcp}[s.variant]
	backend.restarting.Lock()
	defer backend.restarting.Unlock()
	defer c.finish(c.begin(kind, backend.name, ""))
	backend.Stop()
	time.Sleep(s.hold / 4)
	meanwhile(backend)
	backend.Start()
}

// cutLine resets the connections of the tunnels, or has them lose all they carry without a sign. A gateway that stands
// still in an upgrade for as long as a tunnel waits for a new connection turns a reset into an outage.
func (c *chaosRun) cutLine(s chaosStep) {
	c.line.restarting.Lock()
	defer c.line.restarting.Unlock()
	e := c.begin(eventLineCut, chaosLine, []string{"with a reset", "silently"}[s.variant])
	defer c.finish(e)
	if s.variant == 0 {
		c.line.Stop()
		c.line.Start()
	} else {
		c.silenced.Add(1)
	}
	time.Sleep(chaosTunnelWait)
	c.mu.Lock()
	defer c.mu.Unlock()
	if s.variant == 0 && slices.ContainsFunc(c.events, func(o *chaosEvent) bool {
		until := cmp.Or(o.ended, time.Now())
		return o.kind == eventUpgrade && min(until.Sub(o.began), until.Sub(e.began)) > chaosTunnelWait/2
	}) {
		e.kind = eventLineOutage
	}
}
