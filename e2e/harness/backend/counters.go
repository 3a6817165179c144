//go:build linux

package backend

import (
	"bufio"
	"fmt"
	"os"
	"path/filepath"
	"syscall"
	"testing"

	"github.com/kzfast/kzfast/e2e/harness"
	"github.com/kzfast/kzfast/internal/testutil/integrity"
)

// Counters are servers of counter/main.go, each on an address of its own.
type Counters struct {
	t     *testing.T
	dir   string
	file  string // of the messages that they have taken
	Addrs []string
	run   []*harness.Process
}

func NewCounters(r *harness.Rig, n int) *Counters {
	r.T.Helper()
	s := &Counters{t: r.T, dir: r.Dir, file: filepath.Join(r.Dir, "taken"), run: make([]*harness.Process, n)}
	for i := range n {
		s.Addrs = append(s.Addrs, fmt.Sprintf("%s.%d:%d", r.Network, 201+i, r.Port))
		s.start(i)
	}
	return s
}

func (s *Counters) start(i int) {
	s.t.Helper()
	program, err := harness.Counter()
	if err != nil {
		s.t.Fatal(err)
	}
	from := 0
	if s.run[i] != nil {
		from = s.run[i].Mark()
	}
	s.run[i] = harness.Start(s.t, s.dir, "counter-"+harness.Itoa(i+1), nil, program, s.Addrs[i], s.file)
	s.run[i].WaitFor("listens\n", from, harness.Patience)
}

// stop has server i hand its clients over and end.
func (s *Counters) stop(i int) {
	s.t.Helper()
	s.run[i].Signal(syscall.SIGTERM)
	if code := s.run[i].Exit(harness.Patience); code != 0 {
		s.t.Errorf("%s ended with status %d: %s", s.run[i].Name, code, s.run[i].Tail(5))
	}
}

// Faults is what the servers say of the messages of all clients together.
type Faults struct{ Lost, Doubled, Disordered int }

// Taken compares what the servers have taken with what the clients have asked.
func (s *Counters) Taken(a *Askers) (sum Faults) {
	s.t.Helper()
	f, err := os.Open(s.file)
	if err != nil {
		s.t.Fatal(err)
	}
	defer f.Close()
	seen, latest := make([][]bool, len(a.List)), make([]int, len(a.List))
	for i, c := range a.List {
		seen[i] = make([]bool, len(c.asked)+1)
	}
	lines := bufio.NewScanner(f)
	for lines.Scan() {
		var client, n int
		if _, err := fmt.Sscan(lines.Text(), &client, &n); err != nil || client >= len(seen) || n >= len(seen[client]) {
			s.t.Fatalf("%s%s has the line %q", integrity.MarkRead(err), s.file, lines.Text())
		}
		switch {
		case seen[client][n]:
			sum.Doubled++
		case n < latest[client]:
			sum.Disordered++
		}
		seen[client][n], latest[client] = true, max(latest[client], n)
	}
	if err := lines.Err(); err != nil {
		s.t.Fatal(err)
	}
	for _, list := range seen {
		for _, there := range list[1:] {
			if !there {
				sum.Lost++
			}
		}
	}
	return sum
}
