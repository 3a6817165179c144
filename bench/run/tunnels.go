package run

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/kzfast/kzfast/bench/load"
)

// What tunnels are compared in.
const (
	tunnelBusy    = "tunnel-busy"    // CPU time for a message, each client has one under way
	tunnelCalm    = "tunnel-calm"    // the same for messages that come one by one
	tunnelIdle    = "tunnel-idle"    // memory for a client at rest
	tunnelRestart = "tunnel-restart" // clients that are lost when the outer end becomes a new program
	tunnelKill    = "tunnel-kill"    // and when it is killed and started
)

const (
	tunnelClients = 1000
	tunnelRate    = 2000 // messages a second of all clients, where they go by the clock
	tunnelHeld    = 3000 // idle clients of each tunnel: the back end has those of all, and 20,000 files

	// tunnelRest is the wait before a memory reading. By then kzfast has given back what opening connections took.
	tunnelRest = 11 * time.Second
)

// BuildTunnels compiles what [Bench.RunTunnels] needs. A peer that does not build is left out with a line.
func (b *Bench) BuildTunnels(ctx context.Context) error {
	if err := b.buildOwn(ctx); err != nil {
		return err
	}
	for _, name := range tunnelPeers {
		if b.wanted(name) {
			b.attempt(ctx, name, filepath.Join(b.Root, "bench", "peers", name), "go", "build", "-trimpath", "-o", b.Out+string(filepath.Separator), "tool")
		}
	}
	return nil
}

// RunTunnels measures kzfast's reverse connectivity beside frp and chisel. Both ends of a tunnel run on the server's CPU and
// count together. A cell that fails is a sample with an error; the run goes on.
func (b *Bench) RunTunnels(ctx context.Context) ([]Sample, error) {
	if err := b.setUp(); err != nil {
		return nil, err
	}
	if err := b.makeSecret(); err != nil {
		return nil, err
	}
	cast, err := b.tunnelCast(ctx)
	if err != nil {
		return nil, err
	}
	end, err := b.backEnds(ctx)
	if err != nil {
		return nil, err
	}
	defer end()

	all := b.tunnelsAtRest(ctx, cast)
	for _, s := range all {
		b.say("%s", tunnelLine(s))
	}
	for round := range b.Rounds {
		work := []string{tunnelBusy, tunnelCalm}
		if round == 0 {
			work = append(work, tunnelRestart, tunnelKill)
		}
		for _, w := range work {
			for n := range cast {
				if ctx.Err() != nil {
					return all, ctx.Err()
				}
				s := b.tunnelCell(ctx, w, cast[(n+round)%len(cast)], round+1) // nobody is always the first
				all = append(all, s)
				b.say("%s", tunnelLine(s))
			}
		}
	}
	return all, nil
}

// tunnelsAtRest measures the memory of all at one time: it takes long, and does not depend on what else runs.
func (b *Bench) tunnelsAtRest(ctx context.Context, cast []int) []Sample {
	all := make([]Sample, len(cast))
	var resting sync.WaitGroup
	for n, i := range cast {
		resting.Go(func() { all[n] = b.tunnelCell(ctx, tunnelIdle, i, 1) })
	}
	resting.Wait()
	return all
}

// tunnelCast lists the tunnels that take part, by their places in tunnels, and says why others do not.
func (b *Bench) tunnelCast(ctx context.Context) (cast []int, err error) {
	for _, name := range b.Servers {
		if !slices.ContainsFunc(tunnels, func(t tunnel) bool { return t.program == name }) {
			return nil, fmt.Errorf("no tunnel %q: there are kzfast, %s", name, strings.Join(tunnelPeers, ", "))
		}
	}
	for i, t := range tunnels {
		if !b.wanted(t.program) {
			continue
		}
		why := b.unbuilt[t.program]
		if why == nil {
			_, why = os.Stat(t.outer(b, addressesOf(i))[0])
		}
		if why == nil && t.program == "chisel" {
			why = b.compile(ctx, b.Out, b.bin("chisel"), "server", "--keygen", b.chiselKey())
		}
		if why != nil {
			b.say("%s: left out: %v", t.name, why)
			continue
		}
		cast = append(cast, i)
	}
	return cast, nil
}

// tunnelCell starts tunnel i, drives it and ends it. Cells of different tunnels may run at one time.
func (b *Bench) tunnelCell(ctx context.Context, workload string, i, round int) Sample {
	s := Sample{Workload: workload, Server: tunnels[i].name, Round: round}
	e, err := b.connect(ctx, i)
	if err == nil {
		err = b.measureTunnel(ctx, e, &s)
		e.kill()
	}
	if err != nil {
		s.Error = err.Error()
	}
	return s
}

func (b *Bench) measureTunnel(ctx context.Context, e *ends, s *Sample) (err error) {
	o := load.Options{Mode: load.Echo, URL: "ws://" + e.at.front + "/echo", Conns: tunnelClients, Warmup: b.Warmup, Duration: b.Duration}
	switch s.Workload {
	case tunnelRestart, tunnelKill:
		return b.interrupt(ctx, e, o, s)
	case tunnelCalm:
		o.Rate = tunnelRate
	case tunnelIdle:
		o.Mode, o.Conns, o.Touch, o.Brief, o.Settle = load.Idle, tunnelHeld/max(b.Scale, 1), true, true, b.Settle
		if b.Scale <= 1 {
			o.Settle = max(o.Settle, tunnelRest)
		}
	}
	o.PID = e.outside.cmd.Process.Pid
	if e.inside != nil {
		o.Also = e.inside.cmd.Process.Pid
	}
	if s.Result, err = b.drive(ctx, o); err == nil && o.Mode == load.Echo && s.Result.PerMillion() == 0 {
		return errors.New("no message or no CPU time in the interval")
	}
	return err
}

// interrupt restarts the outer end while clients talk, and counts those that lose their connection.
func (b *Bench) interrupt(ctx context.Context, e *ends, o load.Options, s *Sample) error {
	const before, after = 300 * time.Millisecond, 500 * time.Millisecond
	talk, end := context.WithCancel(ctx)
	defer end()
	var restart sync.WaitGroup
	var failed error
	o.Mode, o.Rate, o.Duration = load.Stays, tunnelRate, time.Minute
	o.Ready = func() {
		restart.Go(func() {
			defer end()
			time.Sleep(before)
			began := time.Now()
			if failed = b.restart(ctx, e, s.Workload == tunnelKill); failed == nil {
				failed = e.carries(ctx)
			}
			s.Back = time.Since(began)
			time.Sleep(after)
		})
	}
	var err error
	s.Result, err = b.drive(talk, o)
	restart.Wait()
	return errors.Join(failed, err)
}

// restart has the outer end become a new program in the best way that it has, or kills it and starts it.
func (b *Bench) restart(ctx context.Context, e *ends, kill bool) error {
	switch {
	case kill:
		e.outside.kill()
	case e.reloads:
		return e.outside.reload(ctx)
	default:
		e.outside.stop()
	}
	return b.startOuter(ctx, e, "again")
}

// reload waits until the log of a gateway says that it goes on as a new program.
func (p *process) reload(ctx context.Context) error {
	before := strings.Count(file(p.log), "reloaded")
	if err := p.cmd.Process.Signal(syscall.SIGHUP); err != nil {
		return err
	}
	for end := time.Now().Add(20 * time.Second); ctx.Err() == nil && time.Now().Before(end); time.Sleep(5 * time.Millisecond) {
		if log := file(p.log); strings.Count(log, "reloaded") > before && !strings.Contains(log, "not reloaded") {
			return nil
		}
	}
	return fmt.Errorf("%s: the gateway has not reloaded", filepath.Base(p.log))
}
