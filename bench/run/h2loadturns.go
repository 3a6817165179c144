package run

import (
	"bufio"
	"context"
	"fmt"
	"math/rand/v2"
	"os/exec"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/kzfast/kzfast/bench/load"
	"github.com/kzfast/kzfast/bench/proc"
)

// A new h2load for each turn would measure mostly handshakes. But h2load prints a line after each tenth of its requests,
// so one process plays ten turns, and is stopped in between. Its requests count when it has ended, with none in flight.
const h2loadTurns = 10

// An h2loadRun is one process of h2load.
type h2loadRun struct {
	cmd       *exec.Cmd
	lines     *bufio.Scanner
	output    strings.Builder
	turns     int
	options   load.Options
	count     int
	bodyBytes int64
}

// h2loadSides warms the entrants up, one after the other, and returns their sides. All get as many requests as the fastest
// needs, because the handshakes of a run count too, and must weigh the same for each.
func (b *Bench) h2loadSides(ctx context.Context, entrants []*entrant, options []load.Options) []*side {
	counts, errs := make([]int, len(entrants)), make([]error, len(entrants))
	for _, i := range rand.Perm(len(entrants)) {
		if errs[i] = entrants[i].err; errs[i] == nil {
			counts[i], errs[i] = b.h2loadCount(ctx, entrants[i], options[i])
		}
	}
	sides := make([]*side, len(entrants))
	for i, e := range entrants {
		if errs[i] != nil {
			sides[i] = &side{err: errs[i]}
			continue
		}
		sides[i] = b.h2loadSide(ctx, e, options[i], slices.Max(counts))
	}
	return sides
}

// h2loadSide returns the side of e, whose h2load makes count requests. The number of its turns must be a multiple of h2loadTurns.
func (b *Bench) h2loadSide(ctx context.Context, e *entrant, o load.Options, count int) *side {
	pids, err := proc.Tree(o.PID)
	if err != nil {
		return &side{err: err}
	}
	var run *h2loadRun
	turn := func() (*load.Result, error) {
		before, err := proc.CPU(pids)
		if err != nil {
			return nil, err
		}
		began := time.Now()
		if run == nil || run.turns == h2loadTurns {
			if run, err = b.startH2load(ctx, e, o, count); err != nil {
				return nil, err
			}
		}
		messages, err := run.playTurn()
		if err != nil {
			return nil, err
		}
		elapsed := time.Since(began)
		_ = proc.AwaitRest(pids, func(d time.Duration) error { time.Sleep(d); return nil }) // Sleeping cannot fail.
		after, err := proc.CPU(pids)
		return &load.Result{Options: o, Messages: messages, ServerCPU: after - before, Elapsed: elapsed}, err
	}
	return &side{turn: turn, stop: func() { run.kill() }}
}

// h2loadCount warms e up, and finds the number of requests that fills h2loadTurns turns.
func (b *Bench) h2loadCount(ctx context.Context, e *entrant, o load.Options) (int, error) {
	least := 2 * o.Conns * max(o.Depth, 1)
	count := least
	if o.Browser != nil {
		count = max(count, o.Browser.Prime)
	}
	server := newMeter(o.PID)
	for ; ; count *= 4 {
		before, err := server.read()
		if err != nil {
			return 0, err
		}
		run, err := b.startH2load(ctx, e, o, count)
		if err != nil {
			return 0, err
		}
		elapsed, err := run.finish()
		if err != nil {
			return 0, err
		}
		after, err := server.read()
		if err != nil {
			return 0, err
		}
		// A run can wait 40 ms for a delayed acknowledgment, which says nothing about its rate.
		state := run.cmd.ProcessState
		elapsed = min(elapsed, max(after-before, state.UserTime()+state.SystemTime()))
		if elapsed >= 2*o.Duration { // A shorter run is mostly the start of h2load.
			perTurn := int(float64(count) * o.Duration.Seconds() / elapsed.Seconds())
			return h2loadTurns * max(perTurn, least/h2loadTurns+1), nil
		}
	}
}

func (b *Bench) startH2load(ctx context.Context, e *entrant, o load.Options, count int) (*h2loadRun, error) {
	args, bodyBytes, err := b.h2loadArgs(e, o, count)
	if err != nil {
		return nil, err
	}
	args = b.pinned(b.LoadCPU, args)
	cmd := exec.CommandContext(ctx, args[0], args[1:]...)
	out, err := cmd.StdoutPipe()
	if err != nil {
		return nil, err
	}
	cmd.Stderr = cmd.Stdout
	if err := cmd.Start(); err != nil {
		return nil, fmt.Errorf("h2load (apt-get install nghttp2-client): %w", err)
	}
	return &h2loadRun{cmd: cmd, lines: bufio.NewScanner(out), options: o, count: count, bodyBytes: bodyBytes}, nil
}

// playTurn lets h2load make a tenth of its requests. The last turn returns the messages of all, and any failure.
func (r *h2loadRun) playTurn() (messages int64, err error) {
	r.turns++
	_ = r.cmd.Process.Signal(syscall.SIGCONT) // It may have ended already.
	if r.turns == h2loadTurns {
		_, err = r.finish()
		return int64(r.count * max(r.options.Burst, 1)), err
	}
	for r.lines.Scan() {
		if strings.HasPrefix(r.lines.Text(), "progress:") {
			break
		}
		fmt.Fprintln(&r.output, r.lines.Text())
	}
	_ = r.cmd.Process.Signal(syscall.SIGSTOP)
	return 0, nil
}

// finish waits for the end of h2load, and checks its summary.
func (r *h2loadRun) finish() (elapsed time.Duration, err error) {
	for r.lines.Scan() {
		fmt.Fprintln(&r.output, r.lines.Text())
	}
	if err := r.cmd.Wait(); err != nil {
		return 0, fmt.Errorf("h2load (apt-get install nghttp2-client): %w: %.200s", err, r.output.String())
	}
	return checkH2load(r.output.String(), r.options, r.count, r.bodyBytes)
}

// kill ends a run that may be nil, or have ended.
func (r *h2loadRun) kill() {
	if r != nil && r.cmd.ProcessState == nil {
		_ = r.cmd.Process.Kill()
		_ = r.cmd.Wait()
	}
}
