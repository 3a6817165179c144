//go:build linux

package illness

import (
	"encoding/json"
	"fmt"
	"net"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/kzfast/kzfast/e2e/harness"
)

// A Library is the command line of a program that runs clients of one of our libraries, with default options. Its last
// argument is a [plan] in JSON. It prints "CLIENT UNIX_MILLISECONDS EVENT" for these events:
//
//	attempt   the client begins to connect to the public address
//	MEMBER    the backend with this index has replied to the message that the client sends on each connection
type Library []string

type plan struct {
	URI       string
	Entrances []string  // IP addresses of the URI's host
	Sources   []string  // the IP address of each client
	Firewall  *firewall // nil for none
}

// GoLibrary builds the program for package client of the source tree at root. The name tells the trees apart in the build cache.
func GoLibrary(t *testing.T, name, root string) Library {
	t.Helper()
	program := filepath.Join(harness.TestFolder(t), "goclients")
	// Go resolves the imports of a file that is named directly in the module of its working directory.
	args := []string{"-buildvcs=false", harness.Absolute(t, "harness/illness/goclients/main.go")}
	if err := (harness.Build{Name: "goclients-" + name, Dir: root, Args: args}).To(program); err != nil {
		t.Fatal(err)
	}
	return Library{program}
}

// JSLibrary returns the program for the kzfast.js of the source tree at root.
func JSLibrary(t *testing.T, root string) Library {
	t.Helper()
	harness.Need(t, harness.NodeModules)
	return Library{harness.Installed(t, "node", "nodejs"), harness.Absolute(t, "node/attempts.js"), harness.Absolute(t, filepath.Join(root, "client/js/kzfast.js"))}
}

// LibraryClients are the clients of a running [Library].
type LibraryClients struct {
	process *harness.Process
	count   int
}

// StartLibrary starts count clients.
func (s *Site) StartLibrary(library Library, count int) *LibraryClients {
	s.t.Helper()
	p := plan{URI: s.uri, Firewall: s.firewall}
	for range count {
		p.Sources = append(p.Sources, s.nextClientIP())
	}
	for _, entrance := range s.Entrances {
		ip, _, _ := net.SplitHostPort(s.addresses[entrance])
		p.Entrances = append(p.Entrances, ip)
	}
	argument, err := json.Marshal(p)
	if err != nil {
		s.t.Fatal(err)
	}
	argv := append(slices.Clip(library), string(argument))
	return &LibraryClients{harness.Start(s.t, harness.TestFolder(s.t), "clients", nil, argv...), count}
}

// A History is what one client of a library has done from some moment on, until it was served.
type History struct {
	Attempts []time.Time
	IsServed bool // its last attempt has led to a reply
	ServedBy int  // the member whose backend has replied
}

// AttemptsSince returns the number of attempts that began after t.
func (h History) AttemptsSince(t time.Time) int { return ShareOf(h.Attempts, t.Before).Some }

func (h *History) add(at time.Time, event string) {
	if h.IsServed {
		return
	}
	if member, err := strconv.Atoi(event); err == nil {
		h.IsServed, h.ServedBy = true, member
	} else {
		h.Attempts = append(h.Attempts, at)
	}
}

// Histories returns the history of each client after since.
func (l *LibraryClients) Histories(since time.Time) []History {
	if l.process.Ended() {
		l.process.T.Fatalf("the clients have ended:\n%s", l.process.Tail(10))
	}
	histories := make([]History, l.count)
	for line := range strings.Lines(l.process.Text(0)) {
		var client int
		var milliseconds int64
		var event string
		_, err := fmt.Sscan(line, &client, &milliseconds, &event)
		isComplete := err == nil && strings.HasSuffix(line, "\n")
		if isComplete && milliseconds >= since.UnixMilli() {
			histories[client].add(time.UnixMilli(milliseconds), event)
		}
	}
	return histories
}
