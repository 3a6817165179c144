//go:build linux

package restarts

import (
	"bufio"
	"fmt"
	"os"
	"os/exec"
	"time"

	"github.com/kzfast/kzfast/e2e/harness"
)

// socketIOServers take the place of a run's backends on the port of the pages. They share one Node process, so that
// they start on time on a busy machine.
type socketIOServers struct {
	r        *run
	commands *os.File
	replies  *bufio.Scanner
}

func (r *run) startSocketIO() {
	harness.Need(r.t, harness.AppModules)
	theirInput, input, err := os.Pipe()
	must(r.t, err)
	defer theirInput.Close()
	output, theirOutput, err := os.Pipe()
	must(r.t, err)
	defer theirOutput.Close()
	r.t.Cleanup(func() {
		input.Close()
		output.Close()
	})
	connect := func(cmd *exec.Cmd) { cmd.Stdin, cmd.Stdout = theirInput, theirOutput }
	script := harness.Absolute(r.t, "apps/socketio_replicas.mjs")
	harness.StartWith(r.t, r.rig.Dir, "socketio", connect, "node", script, harness.Itoa(r.suite.ports.pages))
	r.socketIO = &socketIOServers{r, input, bufio.NewScanner(output)}
	r.socketIO.tellAll("start", 0)
}

// tellAll starts or stops each server in turn.
func (s *socketIOServers) tellAll(verb string, apart time.Duration) {
	for i, b := range s.r.backends {
		if i > 0 {
			time.Sleep(apart)
		}
		fmt.Fprintln(s.commands, verb, b.ip)
		if !s.replies.Scan() {
			s.r.t.Fatalf("the Socket.IO server %s does not %s", b.name, verb)
		}
	}
}

// startSocketIOClients starts n clients in a mode of apps/socketio_crowd.mjs.
func (r *run) startSocketIOClients(mode string, n int) {
	args := []string{mode, r.pagesURL()}
	for i := range n {
		args = append(args, r.ip(150+i))
	}
	r.startScript("apps/socketio_crowd.mjs", args...)
}

// pollingClients are residents that use Socket.IO's long polling.
func pollingClients(n int) group {
	return func(r *run) {
		for i := range n {
			r.ledger.addResident(fmt.Sprint("socketio-", i))
		}
		r.startSocketIOClients("poll", n)
	}
}
