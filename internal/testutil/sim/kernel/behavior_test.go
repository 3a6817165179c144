//go:build linux

package kernel_test

import (
	"fmt"
	"net/netip"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/kzfast/kzfast/internal/testutil/sim/kernel"
)

// A behavior is one row of the table that both kernels must satisfy. A row may assume neither the size of a buffer nor that
// anything happens soon: it waits for a state, and then asserts what follows from that state.
type behavior struct {
	name  string
	check func(p *probe)
}

func behaviors() []behavior {
	return slices.Concat(openingBehaviors(), endingBehaviors(), bufferBehaviors(), epollBehaviors(), localBehaviors(), netBehaviors())
}

func TestBehaviorOfLinux(t *testing.T) {
	for _, b := range behaviors() {
		t.Run(b.name, func(t *testing.T) {
			p := new(probe)
			done := make(chan struct{})
			go func() {
				defer close(done)
				p.run(b)
			}()
			<-done
			p.report(t)
		})
	}
}

func TestBehaviorOfSimulation(t *testing.T) {
	kernel.Need(t)
	for _, b := range behaviors() {
		t.Run(b.name, func(t *testing.T) {
			p := new(probe)
			if !kernel.Run(1, func(n *kernel.Network) {
				n.NewHost("a", netip.MustParseAddr("10.0.0.1")).Start("test", nil).Do(func() { p.run(b) })
			}) {
				t.Error("the row is blocked forever")
			}
			p.report(t)
		})
	}
}

// patience bounds each wait. Only a failing row takes that long.
const patience = 30 * time.Second

// A probe runs one row, on a goroutine of its own, and collects its failures.
type probe struct {
	fds      []int // open
	failures []string
}

func (p *probe) run(b behavior) {
	defer func() {
		for len(p.fds) > 0 {
			p.close(p.fds[0])
		}
	}()
	b.check(p)
}

func (p *probe) report(t *testing.T) {
	for _, failure := range p.failures {
		t.Error(failure)
	}
}

// errorf records a failure, with the line of the row.
func (p *probe) errorf(format string, args ...any) {
	place := ""
	for skip := 1; place == ""; skip++ {
		pc, file, line, ok := runtime.Caller(skip)
		if !ok || !strings.Contains(runtime.FuncForPC(pc).Name(), "(*probe)") {
			place = fmt.Sprintf("%s:%d: ", filepath.Base(file), line)
		}
	}
	p.failures = append(p.failures, place+fmt.Sprintf(format, args...))
}

func (p *probe) fatalf(format string, args ...any) {
	p.errorf(format, args...)
	runtime.Goexit()
}

func (p *probe) must(err error) {
	if err != nil {
		p.fatalf("%v", err)
	}
}

// equal compares two values of the same type, or an error with an errno or nil.
func (p *probe) equal(what string, got, want any) {
	if got != want {
		p.errorf("%s: got %v, want %v", what, got, want)
	}
}

func (p *probe) eventually(what string, holds func() bool) {
	for end := time.Now().Add(patience); !holds(); time.Sleep(time.Millisecond) {
		if time.Now().After(end) {
			p.fatalf("timed out waiting for %s", what)
		}
	}
}

// pause gives something that must not happen the time to happen.
func pause() { time.Sleep(20 * time.Millisecond) }
