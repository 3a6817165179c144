//go:build linux

package storm

import (
	"fmt"
	"strings"
	"time"

	"github.com/kzfast/kzfast/e2e/harness"
)

// A program is the server that a backend runs: node/login.js, python/login.py or a poolServer.
type program string

const (
	node   program = "node"
	python program = "python"
	pooled program = "pool"
)

// A backendSpec describes each replica of a backend.
type backendSpec struct {
	program   program
	queue     int           // length of the listen queue
	login     time.Duration // that each handshake takes
	parallel  bool          // a login does not block the server
	tls       bool
	roundTrip time.Duration // from the members; any but 0 needs root
	pool      poolSpec      // replaces the fields above for the program pooled
}

// A backend is one replica.
type backend struct {
	*harness.Process
	ip, addr string
	host     int // in the lab
}

// backendCommand returns the command line of b.
func (s *site) backendCommand(b *backend) (argv []string) {
	s.t.Helper()
	switch s.backend.program {
	case pooled:
		return childCommand(s.t, child{Backend: &poolServer{Pool: s.backend.pool, Addr: b.addr, Refuses: s.oneRefuses && b == s.backends[0]}})
	case node:
		harness.Need(s.t, harness.NodeModules)
		argv = []string{"node", harness.Absolute(s.t, "node/login.js")}
	case python:
		argv = []string{harness.Installed(s.t, "python3", "python3"), harness.Absolute(s.t, "python/login.py")}
	}
	mode := "serial"
	if s.backend.parallel {
		mode = "parallel"
	}
	argv = append(argv, b.ip, harness.Itoa(s.rig.Port), harness.Itoa(s.backend.queue), mode, fmt.Sprint(s.backend.login.Seconds()*1000))
	if s.backend.tls {
		argv = append(argv, s.keystore)
	}
	return argv
}

// startBackend starts b, or starts it again, and waits until it listens.
func (s *site) startBackend(b *backend) {
	s.t.Helper()
	argv := s.backendCommand(b)
	if s.lab != nil {
		argv = append([]string{"ip", "netns", "exec", s.lab.Namespace(b.host)}, argv...)
	}
	from := 0
	if b.Process != nil {
		from = b.Mark()
	}
	b.Process = harness.Start(s.t, s.rig.Dir, "backend-"+b.ip, nil, argv...)
	b.WaitFor("listening\n", from, harness.Patience)
}

// logins returns how many handshakes of each client the backends have logged.
func (s *site) logins() map[string]int {
	counts := make(map[string]int)
	for _, b := range s.backends {
		for line := range strings.Lines(b.Text(0)) {
			if client, ok := strings.CutPrefix(line, "login "); ok {
				counts[strings.TrimSpace(client)]++
			}
		}
	}
	return counts
}

// backendFiles returns the number of open descriptors of all backends.
func (s *site) backendFiles() (n int) {
	for _, b := range s.backends {
		n += b.Files()
	}
	return n
}
