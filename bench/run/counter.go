package run

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/kzfast/kzfast/bench/conf"
	"github.com/kzfast/kzfast/bench/count"
)

// A Counter counts what operations cost the servers of a [Bench], under valgrind.
type Counter struct {
	b        *Bench
	temp     string              // directory of admin sockets and valgrind's files
	backends map[string]*process // by address
}

// CheckCounting reports a missing program, or a name that [Counter.Count] does not have.
func (b *Bench) CheckCounting() error {
	for _, name := range b.Workloads {
		if _, err := findOperation(name); err != nil {
			return err
		}
	}
	for _, name := range b.Servers {
		if known := []string{own, otherCheckout, "nginx"}; !slices.Contains(known, name) {
			return fmt.Errorf("no server %q: there are %s", name, strings.Join(known, ", "))
		}
	}
	for _, program := range []string{"valgrind", "gcc"} {
		if _, err := exec.LookPath(program); err != nil {
			return fmt.Errorf("%s is not installed (apt-get install %[1]s)", program)
		}
	}
	return nil
}

// NewCounter builds the programs and starts the backends. The caller must close it.
func (b *Bench) NewCounter(ctx context.Context) (c *Counter, err error) {
	if err := os.MkdirAll(b.Out, 0o755); err != nil {
		return nil, err
	}
	if err := errors.Join(b.makeStore(), b.makePage(), b.makeSite(nil), b.buildCounted(ctx)); err != nil {
		return nil, err
	}
	c = &Counter{b: b, backends: map[string]*process{}}
	if c.temp, err = os.MkdirTemp("", "kzcount"); err != nil {
		return nil, err
	}
	b.Procs, b.env = 1, countedEnvironment(c.temp)
	for _, backend := range [][]string{{conf.BackWS, "echo"}, {conf.BackTCP, "tcpecho"}, {conf.BackHTTP, "page", b.page()}} {
		host, port := split(backend[0])
		p, err := b.start(ctx, "back-"+backend[1], 0, backend[0], append([]string{b.bin("floor-c"), backend[1], host, port}, backend[2:]...), false)
		if err != nil {
			c.Close()
			return nil, err
		}
		c.backends[backend[0]] = p
	}
	return c, nil
}

// buildCounted compiles the gateways, the load generator and the backends. It omits DWARF, which valgrind takes seconds to read.
func (b *Bench) buildCounted(ctx context.Context) error {
	bench := filepath.Join(b.Root, "bench")
	build := func(dir, name, path string) error {
		return b.compile(ctx, dir, "go", "build", "-buildvcs=false", "-ldflags=-w", "-o", b.bin(name), path)
	}
	err := errors.Join(b.buildFloor(ctx), build(bench, "load", "./cmd/load"), build(b.Root, own, "./cmd/kzfast"))
	if err == nil && b.Base != "" {
		return build(b.Base, otherCheckout, "./cmd/kzfast")
	}
	return err
}

// Close ends the backends.
func (c *Counter) Close() {
	for _, p := range c.backends {
		p.kill()
	}
	_ = os.RemoveAll(c.temp)
}

// Count returns the cost of the named operation in each server that was asked for. A missing nginx is left out with a line in the log.
func (c *Counter) Count(ctx context.Context, name string) (rows []count.Row, err error) {
	op, err := findOperation(name)
	if err != nil {
		return nil, err
	}
	servers := c.b.serversOf(contest{})
	if c.b.wanted("nginx") {
		servers = append(servers, op.peer())
	}
	for _, server := range servers {
		e := c.b.newEntrant(ctx, server, op.setup)
		if e.leftOut != "" && !e.isKzfast() {
			continue
		}
		cost, err := c.cost(ctx, op, e)
		if err != nil {
			return nil, fmt.Errorf("%s, %s: %w", name, server, err)
		}
		c.b.say("%s, %s: %.0f instructions", name, server, cost.Instructions)
		rows = append(rows, count.Row{Operation: name, Server: server, IsGo: e.isKzfast(), Cost: cost})
	}
	return rows, nil
}

func (c *Counter) cost(ctx context.Context, op operation, e *entrant) (count.Cost, error) {
	if e.leftOut != "" {
		return count.Cost{}, errors.New(e.leftOut)
	}
	if err := c.underValgrind(e); err != nil {
		return count.Cost{}, err
	}
	long, err := c.totals(ctx, op, e, op.long, 0)
	if err != nil {
		return count.Cost{}, err
	}
	short, err := c.totals(ctx, op, e, op.short, long.Elapsed) // so that the work of timers cancels out
	return count.PerOperation(short, long), err
}

// totals starts e, has it do n operations in no less time than spread, and ends it.
func (c *Counter) totals(ctx context.Context, op operation, e *entrant, n int, spread time.Duration) (t count.Totals, err error) {
	if err := c.b.enter(ctx, e); err != nil {
		return t, err
	}
	defer e.kill()
	o := c.b.aimedAt(e, op.load)
	o.Total, o.Spread, o.Backend = n, spread, c.backends[op.backend()].cmd.Process.Pid
	result, err := c.b.drive(ctx, o)
	if err != nil {
		return t, err
	}
	t.Operations, t.Elapsed = n, result.Elapsed
	if e.isKzfast() {
		t.Allocations, err = e.process.allocations(ctx)
	}
	return t, cmp.Or(err, c.endValgrind(ctx, e, &t))
}
