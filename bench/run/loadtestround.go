package run

import (
	"context"
	"fmt"
	"path/filepath"
	"slices"
	"strings"

	"github.com/kzfast/kzfast/bench/conf"
	"github.com/kzfast/kzfast/bench/load"
)

// idleSamples measures the idle cases side by side: they mostly wait, and use different ports.
func (b *Bench) idleSamples(ctx context.Context, cases []loadCase, servers []string) []Sample {
	idle := slices.DeleteFunc(slices.Clone(cases), func(c loadCase) bool { return c.load.Mode != load.Idle })
	samples := make([][]Sample, len(idle))
	atOnce(len(idle), func(i int) {
		for _, server := range servers { // One at a time, since each needs many of the backend's open files.
			samples[i] = append(samples[i], b.loadRound(ctx, idle[i], []string{server}, 0, i)...)
		}
	})
	return slices.Concat(samples...)
}

// loadRound starts the servers that play the role of c, and lets them take turns. Each has a slot of two ports.
func (b *Bench) loadRound(ctx context.Context, c loadCase, servers []string, round, firstSlot int) (samples []Sample) {
	var names []string
	var sides []*side
	for i, server := range servers {
		if args, addr := b.loadServer(server, c, firstSlot+i); args != nil {
			names = append(names, server)
			sides = append(sides, b.loadSide(ctx, c, server, addr, args))
		}
	}
	defer stopAll(sides)
	turns := max(int(b.Duration/b.Turn), 1)
	if c.load.Mode == load.Idle {
		turns = 1
	}
	takeTurns(ctx, sides, turns)
	for i, s := range sides {
		samples = append(samples, s.sample(c.name, names[i], round))
	}
	return samples
}

// loadServer returns the command of a server in the role of c, or nil, and the address for its clients.
func (b *Bench) loadServer(server string, c loadCase, slot int) (args []string, addr string) {
	role := c.role
	switch {
	case server == "nginx":
		args = nginx(b, role)
	case server == "haproxy":
		args = haproxy(b, role)
	case role == Redirect || role == Echo:
		args = b.localMember(0, false)
	default:
		args = kzfast(own, "", map[Role]string{Proxy: "proxyws", EchoTLS: "proxytls", Broadcast: "broadcast"})(b, role)
	}
	if args == nil {
		return nil, ""
	}
	port := headlinePort + 2*slot
	front, echo := atPort(port, conf.Front), atPort(port+1, conf.Front)
	config := 1 + slices.IndexFunc(args, func(arg string) bool { return arg == "-c" || arg == "-f" || arg == "-config" })
	text := strings.NewReplacer(conf.Front, front, conf.LocalMembers[0].Echo, echo).Replace(file(args[config]))
	if !isKzfast(server) && (c.load.Mode == load.Redirect || c.load.Mode == load.Join) {
		text = tunedForNewClients.Replace(text)
	}
	args[config] = b.write(fmt.Sprint(port, ".", filepath.Base(args[config])), text+"\n")
	if role == Echo {
		return args, echo
	}
	return args, front
}

// loadSide starts a server, connects its load and warms it up.
func (b *Bench) loadSide(ctx context.Context, c loadCase, server, addr string, args []string) *side {
	_, port := split(addr)
	args, err := b.fromCopy(server+"."+port, args)
	if err != nil {
		return &side{err: err}
	}
	p, err := b.start(ctx, server+"-"+string(c.role), b.ServerCPU, addr, args, false)
	if err != nil {
		return &side{err: err}
	}
	kill := func() { p.killAndRelease(addr) }
	o := c.load
	o.URL, o.PID, o.Warmup, o.Duration = "ws://"+addr+"/echo", p.cmd.Process.Pid, b.Warmup, b.Turn
	if c.role.secure() {
		o.URL, o.Cert = "wss://"+addr+"/echo", b.store()
	}
	if isKzfast(server) {
		o.Settle = b.Settle // The others give no memory back.
		if err := p.awaitLog(ctx, startedLine, 1); err != nil {
			return &side{err: err, stop: kill}
		}
	}
	if o.Mode == load.Idle {
		return &side{turn: func() (*load.Result, error) { return b.drive(ctx, o) }, stop: kill}
	}
	player := b.startPlayer(ctx, o)
	return &side{turn: player.play, meter: newMeter(o.PID), stop: func() {
		player.stop()
		kill()
	}}
}
