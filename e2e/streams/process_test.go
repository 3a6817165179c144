//go:build linux

package streams

import (
	"bufio"
	"context"
	"io"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/kzfast/kzfast/e2e/harness"
)

// A process is a program of a run.
type process struct {
	*harness.Process
	stdin, stdout *os.File // the test's ends of the pipes of a client
	exitedAt      <-chan time.Time
}

// start runs a program whose output goes to its log.
func (r *run) start(name string, args ...string) *process {
	argv := append([]string{r.suite.paths[name]}, args...)
	return &process{Process: harness.Start(r.t, r.rig.Dir, name, nil, argv...)}
}

// startClient runs the client of the story.
func (r *run) startClient(name string, args ...string) {
	r.client = startPiped(r.t, r.rig.Dir, r.suite.paths[name], args...)
}

// startPiped runs a program with pipes for its input and output, and without the user's settings.
func startPiped(t *testing.T, dir, path string, args ...string) *process {
	theirInput, stdin, err := os.Pipe()
	must(t, err)
	defer theirInput.Close()
	stdout, theirOutput, err := os.Pipe()
	must(t, err)
	defer theirOutput.Close()
	t.Cleanup(func() {
		stdin.Close()
		stdout.Close()
	})
	prepare := func(cmd *exec.Cmd) {
		cmd.Stdin, cmd.Stdout = theirInput, theirOutput
		cmd.Env = []string{"HOME=" + dir}
	}
	p := harness.StartWith(t, dir, filepath.Base(path), prepare, append([]string{path}, args...)...)
	return &process{Process: p, stdin: stdin, stdout: stdout, exitedAt: timeExit(p)}
}

// timeExit returns a channel that gets the time at which p exits.
func timeExit(p *harness.Process) <-chan time.Time {
	at := make(chan time.Time, 1)
	go func() {
		<-p.Done
		at <- time.Now()
	}()
	return at
}

// output waits for the end of a client that prints little, and returns what it has printed.
func (p *process) output() string {
	p.Exit(harness.Patience)
	text, err := io.ReadAll(p.stdout)
	must(p.T, err)
	return strings.TrimSpace(string(text))
}

// command runs a program to its end, and returns what it has printed.
func (r *run) command(name string, args ...string) string {
	p := startPiped(r.t, r.rig.Dir, r.suite.paths[name], args...)
	if code := p.Exit(harness.Patience); code != 0 {
		r.t.Fatalf("%s exits with %d: %s", name, code, p.Tail(5))
	}
	return p.output()
}

func (r *run) serverNetwork() string {
	if r.connect == unixSocket {
		return "unix"
	}
	return "tcp"
}

func (r *run) serverHostPort() (host, port string) {
	host, port, _ = net.SplitHostPort(r.serverAddr)
	return host, port
}

// startServer runs the server of the story, and then the proxies in front of it. The result has its log, also after a restart.
func (r *run) startServer(name string, args ...string) *process {
	var server *process
	r.killServer = func() { server.Kill() }
	r.restart = func() {
		server = r.start(name, args...)
		r.await(name, func() bool { return server.Ended() || r.isServerListening() })
		if server.Ended() {
			r.t.Fatalf("%s has ended: %s", name, server.Tail(5))
		}
	}
	r.restart()
	r.startProxies()
	return server
}

func (r *run) isServerListening() bool {
	c, err := net.Dial(r.serverNetwork(), r.serverAddr)
	if err != nil {
		return false
	}
	c.Close()
	return true
}

// serve is startServer for a server within the test. Killing it resets its connections.
func (r *run) serve(handle handler) {
	r.serveAll(func(c net.Conn) { serveUnlessProbe(c, handle) })
}

// serveAll is serve for a server that speaks first, and so cannot tell a probe from a client.
func (r *run) serveAll(handle func(net.Conn)) {
	l, err := net.Listen(r.serverNetwork(), r.serverAddr)
	must(r.t, err)
	r.t.Cleanup(func() { l.Close() })
	life, kill := context.WithCancel(r.t.Context())
	r.killServer = kill
	go func() {
		for {
			c, err := l.Accept()
			if err != nil {
				return
			}
			context.AfterFunc(life, func() { reset(c) })
			go handle(c)
		}
	}()
	r.startProxies()
}

// A handler serves the connection c, and reads it through in.
type handler func(c net.Conn, in *bufio.Reader)

// serveUnlessProbe ignores a connection without data, with which an inner gateway checks its backend.
func serveUnlessProbe(c net.Conn, handle handler) {
	defer c.Close()
	in := bufio.NewReader(c)
	if _, err := in.Peek(1); err == nil {
		handle(c, in)
	}
}

func reset(c net.Conn) {
	if tcp, ok := c.(*net.TCPConn); ok {
		tcp.SetLinger(0)
	}
	c.Close()
}
