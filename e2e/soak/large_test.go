//go:build linux

package soak

import (
	"encoding/json"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"
)

// holdSteps follow the filling of one guest, in this order. The steps proxy and limits boot guests of their own.
const holdSteps = "idle,sessions,top,metrics,broadcast,dry-run,reload,upgrade,ping,leave"

var (
	largeConnections = flag.Int("connections", goalSize, "drill large: WebSockets of the member")
	largeSteps       = flag.String("steps", "hold,proxy", "drill large: some of fill,"+holdSteps+",proxy,limits; hold is all up to leave")
	largeLimits      = flag.String("limits", "64,256,1024", "drill large: memory limits of the step limits, in MB; 64-plain or 64-tls runs only that half")
	largeResult      = flag.String("result", "../bin/soak-large.json", "drill large: file for all figures and rows")
)

const (
	goalSize     = 200_000 // connections for which most goals are stated
	baselineSize = 20_000  // connections with whose costs those of the full number are compared
	mostProxied  = 100_000
	// guestBytes is the guest's memory for each connection: 8.5 kB for the two sockets, and the rest for the gateway,
	// a message in each socket, and an upgrade.
	guestBytes = 13 << 10
)

// drillLarge runs one very large member in a guest, which has its own limit of open files.
func drillLarge(t *testing.T, r *report) {
	l := &largeReport{report: r, connections: size(*largeConnections)}
	if l.connections < 1000 {
		t.Fatalf("%d connections: the drill needs 1000 or more", l.connections)
	}
	steps, limits := parseSteps(t, *largeSteps), parseLimits(t, *largeLimits)
	g, began := newGuest(t), time.Now()
	r.fact("the guest's kernel", filepath.Base(g.kernel))
	boots := l.plan(steps, limits)
	// Guests run side by side, which their clocks do not notice.
	var running sync.WaitGroup
	processors := make(chan struct{}, runtime.NumCPU())
	for _, b := range boots {
		processors <- struct{}{}
		running.Go(func() {
			defer func() { <-processors }()
			t.Run(b.name, func(t *testing.T) { b.figures = g.boot(t, r, b.name, b.memory, b.args) })
		})
	}
	running.Wait()
	measured := make(map[string]figures)
	for _, b := range boots {
		b.judge(b.figures)
		measured[b.name], r.broken = b.figures, r.broken || !b.figures.has("done")
	}
	r.fact("duration, by the host's clock", time.Since(began).Round(time.Second).String())
	if err := l.write(*largeResult, measured); err != nil {
		t.Error(err)
	}
}

// A boot is one run of the guest.
type boot struct {
	name, args string
	memory     int // bytes
	judge      func(figures)
	figures    figures
}

// plan returns the boots that the steps need.
func (l *largeReport) plan(steps []string, limits []memoryLimit) (boots []*boot) {
	sizes := func(n int) string { return fmt.Sprintf("-connections=%d -baseline=%d", n, baselineOf(n)) }
	if n := l.connections; slices.ContainsFunc(steps, func(s string) bool { return s != "proxy" && s != "limits" }) {
		boots = append(boots, &boot{name: "hold", args: "-scenario=hold -steps=" + strings.Join(steps, ",") + " " + sizes(n), memory: n * guestBytes, judge: l.judgeHold})
	}
	if n := l.proxied(); slices.Contains(steps, "proxy") {
		boots = append(boots, &boot{name: "proxy", args: "-scenario=proxy " + sizes(n), memory: 2 * n * guestBytes, judge: l.judgeProxy})
	}
	if !slices.Contains(steps, "limits") {
		return boots
	}
	for _, m := range limits {
		boots = append(boots, &boot{
			name: m.String(), args: fmt.Sprintf("-scenario=limit -limit=%d -tls=%t", m.bytes, m.tls),
			memory: 8 * m.bytes, // the clients and their sockets take several times the limit
			judge:  func(f figures) { l.judgeLimit(m, f) },
		})
	}
	return boots
}

func baselineOf(connections int) int { return min(baselineSize, connections/5) }

func parseSteps(t *testing.T, text string) []string {
	t.Helper()
	const known = "fill," + holdSteps + ",proxy,limits"
	steps := strings.Split(strings.ReplaceAll(text, "hold", holdSteps), ",")
	for _, s := range steps {
		if !slices.Contains(strings.Split(known, ","), s) {
			t.Fatalf("-steps: there is no step %q; choose from hold,%s", s, known)
		}
	}
	return steps
}

// A memoryLimit is one run of the step limits.
type memoryLimit struct {
	bytes int
	tls   bool
}

func (m memoryLimit) String() string {
	if m.tls {
		return fmt.Sprintf("%d-tls", m.bytes>>20)
	}
	return fmt.Sprintf("%d-plain", m.bytes>>20)
}

func parseLimits(t *testing.T, text string) (list []memoryLimit) {
	t.Helper()
	for item := range strings.SplitSeq(text, ",") {
		number, kind, _ := strings.Cut(item, "-")
		megabytes, err := strconv.Atoi(number)
		if err != nil || megabytes <= 0 || !slices.Contains([]string{"", "plain", "tls"}, kind) {
			t.Fatalf("-limits: %q is no limit; write 64, 64-plain or 64-tls", item)
		}
		if kind != "tls" {
			list = append(list, memoryLimit{megabytes << 20, false})
		}
		if kind != "plain" {
			list = append(list, memoryLimit{megabytes << 20, true})
		}
	}
	return list
}

// write saves the figures of each boot and the rows of the table as JSON.
func (l *largeReport) write(file string, measured map[string]figures) error {
	var rows []map[string]string
	for _, r := range l.rows {
		rows = append(rows, map[string]string{"measured": r.what, "figure": r.figure, "goal": r.goal, "verdict": r.verdict})
	}
	text, err := json.MarshalIndent(map[string]any{"connections": l.connections, "complete": !l.broken, "figures": measured, "rows": rows}, "", "  ")
	if err != nil {
		return err
	}
	return os.WriteFile(file, append(text, '\n'), 0o644)
}
