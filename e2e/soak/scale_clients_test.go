//go:build linux

package soak

import (
	"bytes"
	"encoding/json"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/kzfast/kzfast/bench/load"
	"github.com/kzfast/kzfast/e2e/harness"
)

// An audience is the clients of make scale: programs that each have as many as a process has
// files for (bench/cmd/crowd).
type audience struct {
	t        *testing.T
	f        *harness.Fleet
	program  string
	sections []*section
	hired    int // clients
}

// A section is one of them.
type section struct {
	*harness.Process
	clients int
	read    int            // bytes of its output
	places  map[string]int // where its clients are; nil until all are in
	trips   []load.Trip
}

func newAudience(t *testing.T, f *harness.Fleet) *audience {
	t.Helper()
	a := &audience{t: t, f: f, program: filepath.Join(f.Dir, "crowd")}
	if err := (harness.Build{Name: "crowd", Args: []string{"github.com/kzfast/kzfast/bench/cmd/crowd"}}).To(a.program); err != nil {
		t.Fatal(err)
	}
	return a
}

// hire starts a program with n clients, of which rate arrive each second; 0 is as fast as they get in.
func (a *audience) hire(n, rate int) {
	a.t.Helper()
	name := "crowd-" + harness.Itoa(len(a.sections)+1)
	p := harness.Start(a.t, a.f.Dir, name, nil, a.program, "-doors", strings.Join(a.f.Doors(), ","), "-host", a.f.Authority(), "-path", "/echo", "-clients", harness.Itoa(n), "-rate", harness.Itoa(rate))
	a.sections = append(a.sections, &section{Process: p, clients: n})
	a.hired += n
}

// dismissLast ends the program that came last.
func (a *audience) dismissLast() {
	if n := len(a.sections); n > 0 {
		a.sections[n-1].Kill()
		a.hired -= a.sections[n-1].clients
		a.sections = a.sections[:n-1]
	}
}

// listen reads what the programs have said since the last time.
func (a *audience) listen() {
	a.t.Helper()
	for _, c := range a.sections {
		if c.Ended() {
			a.t.Fatalf("%s has ended:\n%s", c.Name, c.Tail(5))
		}
		file, err := os.Open(c.File)
		if err != nil {
			a.t.Fatal(err)
		}
		size, _ := file.Seek(0, 2)
		text := make([]byte, int(size)-c.read)
		_, err = file.ReadAt(text, int64(c.read))
		file.Close()
		whole := bytes.LastIndexByte(text, '\n') + 1
		if err != nil || whole == 0 {
			continue
		}
		c.read += whole
		for line := range bytes.Lines(text[:whole]) {
			var said load.Census
			if err := json.Unmarshal(line, &said); err != nil {
				a.t.Fatalf("%s: %s", c.Name, line)
			}
			c.places, c.trips = said.Places, append(c.trips, said.Trips...)
		}
	}
}

// entering is the number of programs whose clients are not all in.
func (a *audience) entering() (n int) {
	for _, c := range a.sections {
		if c.places == nil {
			n++
		}
	}
	return n
}

// inside is the number of clients of the others.
func (a *audience) inside() (n int) {
	for _, c := range a.sections {
		if c.places != nil {
			n += c.clients
		}
	}
	return n
}

// places counts the clients at each member.
func (a *audience) places() map[string]int {
	sum := make(map[string]int)
	for _, c := range a.sections {
		for at, n := range c.places {
			sum[at] += n
		}
	}
	return sum
}

// lose kills a member and waits until its clients are at others. busy is the share of the processors in use meanwhile.
func (a *audience) lose(m *harness.Member) (w harness.Storm, busy float64) {
	a.t.Helper()
	a.listen()
	for _, c := range a.sections {
		c.trips = nil
	}
	members, began := a.f.CPUBut(m), time.Now()
	machine := readMachineTime(a.t)
	m.Kill()
	harness.Holds(2*time.Minute, func() bool {
		a.listen()
		return a.places()[m.Addr()] == 0
	})
	busy = busySince(a.t, machine)
	time.Sleep(time.Second)
	a.listen()
	w.Members = a.f.CPUBut(m) - members
	for _, c := range a.sections {
		w.Add(c.trips, m, began)
	}
	w.Out = a.places()[m.Addr()]
	return w, busy
}
