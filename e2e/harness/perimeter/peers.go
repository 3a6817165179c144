//go:build linux

package perimeter

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/kzfast/kzfast/e2e/harness"
)

// A Peer is a proxy that lives through something under clients.
type Peer struct {
	Name   string
	Signal syscall.Signal // that reloads it
	Argv   func(d *PeerDrill) []string
	// Reloader is the command that reloads a peer without a Signal.
	Reloader func(d *PeerDrill) []string
}

// A PeerDrill is one peer in front of back ends.
type PeerDrill struct {
	T     *testing.T
	Dir   string
	Front string // its address
	Backs []string
	Pages bool // they serve HTTP requests, not WebSockets
}

// Write writes a configuration that has the text each for each back end.
func (d *PeerDrill) Write(text, each, more string) string {
	var backs strings.Builder
	for _, b := range d.Backs {
		fmt.Fprintf(&backs, each, b)
	}
	file := filepath.Join(d.Dir, "config")
	if err := os.WriteFile(file, fmt.Appendf(nil, text, d.Dir, d.Front, backs.String(), more, d.Backs[0]), 0o600); err != nil {
		d.T.Fatal(err)
	}
	return file
}

// Start starts a peer, which ends with the test, and waits until it listens.
func (d *PeerDrill) Start(p Peer) *harness.Process {
	d.T.Helper()
	master := harness.Start(d.T, d.Dir, "peer", nil, p.Argv(d)...)
	harness.Eventually(d.T, harness.Patience, func() bool {
		conn, err := harness.Plain(d.Front)
		if err == nil {
			conn.Close()
		}
		return err == nil
	}, "%s does not listen", p.Name)
	return master
}

// Reload has a running peer read its configuration again.
func (d *PeerDrill) Reload(p Peer, master *harness.Process) {
	d.T.Helper()
	if p.Reloader == nil {
		master.Signal(p.Signal)
		return
	}
	argv := p.Reloader(d)
	harness.Output(d.T, exec.Command(argv[0], argv[1:]...))
}
