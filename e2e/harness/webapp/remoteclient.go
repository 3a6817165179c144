//go:build linux

package webapp

import (
	"bufio"
	"encoding/json"
	"net"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/kzfast/kzfast/e2e/harness"
)

// A LibraryProgram is the command of a program that a test controls, and that uses a client library. It takes two more
// arguments: the address of the test, and the IP address to which all host names lead.
//
// The test sends commands, each a JSON array of strings on a line:
//
//	header NAME VALUE...  replaces the headers of all later requests and handshakes
//	socket URL            opens a reconnecting WebSocket
//	send TEXT             sends a message
//	burst PREFIX N        sends N numbered messages, and reports "accepted COUNT"
//	fetch URL             sends a POST request, whose response lines are messages
//	close                 closes the newest WebSocket or request that it has not closed yet
//
// The program confirms each with the line "ok". All other lines are events: "open", "message TEXT", "closed CODE" if the client
// will reconnect, and "ended HOW" if it will not.
type LibraryProgram []string

const finalEvent = "ended"

// JSProgram returns the program for the kzfast.js in the source tree at root.
func JSProgram(t *testing.T, root string) LibraryProgram {
	harness.Need(t, harness.NodeModules)
	return LibraryProgram{harness.Installed(t, "node", "nodejs"), harness.Absolute(t, "node/remote.js"), harness.Absolute(t, filepath.Join(root, "client/js/kzfast.js"))}
}

// GoProgram builds the program for package client of the source tree at root. The name tells the trees apart in the build cache.
func GoProgram(t *testing.T, name, root string) LibraryProgram {
	dir, err := os.MkdirTemp(harness.Scratch, "goclient-")
	if err != nil {
		t.Fatal(err)
	}
	program := filepath.Join(dir, "goclient")
	// Go resolves the imports of a file that is named directly in the module of its working directory.
	args := []string{"-buildvcs=false", "-ldflags", "-s -w", harness.Absolute(t, "harness/webapp/goclient/main.go")}
	if err := (harness.Build{Name: "goclient-" + name, Dir: root, Args: args}).To(program); err != nil {
		t.Fatal(err)
	}
	return LibraryProgram{program}
}

// A remoteClient is a running [LibraryProgram], which reaches its deployment by a link.
type remoteClient struct {
	*deployment
	t       *testing.T
	link    *link
	process *harness.Process
	step    string // under which events are recorded

	commands  *json.Encoder
	confirmed chan struct{}
	events    chan string
}

func startRemoteClient(t *testing.T, d *deployment, program LibraryProgram) *remoteClient {
	control, err := net.ListenTCP("tcp4", &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1)})
	if err != nil {
		t.Fatal(err)
	}
	defer control.Close()
	c := &remoteClient{deployment: d, t: t, link: newLink(t, d), confirmed: make(chan struct{}, 1), events: make(chan string, 100)}
	var env []string
	if d.route != Plain {
		_, authority := certificate(t)
		env = []string{"NODE_EXTRA_CA_CERTS=" + authority, "SSL_CERT_FILE=" + authority}
	}
	c.process = harness.Start(t, harness.TestFolder(t), "client", env, slices.Concat(program, []string{control.Addr().String(), linkIP})...)
	control.SetDeadline(harness.Deadline())
	conn, err := control.Accept()
	if err != nil {
		t.Fatalf("%v\n%s", err, c.process.Tail(20))
	}
	t.Cleanup(func() { conn.Close() })
	c.commands = json.NewEncoder(conn)
	go c.read(conn)
	return c
}

func (c *remoteClient) read(conn net.Conn) {
	for lines := bufio.NewScanner(conn); lines.Scan(); {
		if lines.Text() == "ok" {
			c.confirmed <- struct{}{}
		} else {
			c.events <- lines.Text()
		}
	}
}

// command returns when the program has confirmed the command.
func (c *remoteClient) command(verb string, args ...string) {
	c.commands.Encode(append([]string{verb}, args...))
	receive(c, c.confirmed, "confirmation of "+verb)
}

func (c *remoteClient) nextEvent() string { return receive(c, c.events, "further event") }

// receive ends the test if the value does not come.
func receive[T any](c *remoteClient, from <-chan T, what string) (value T) {
	select {
	case value = <-from:
		return value
	case <-c.process.Done:
	case <-time.After(harness.Patience):
	}
	c.t.Fatalf("%s: no %s after %q\n%s", c.step, what, c.seen.value("client", c.step, "events"), c.process.Tail(20))
	return value
}
