//go:build linux

package streams

import (
	"bufio"
	"cmp"
	"errors"
	"fmt"
	"io"
	"net"
	"strings"
	"time"

	"github.com/kzfast/kzfast/e2e/harness"
)

var (
	ncUpload    = program{name: "nc-upload", play: playRawUpload}
	ncHalfClose = program{name: "nc-half-close", play: playHalfClose}
	ncFileCopy  = program{name: "nc-file-copy", play: playFileCopy, failsProbes: true}
	ncSlowJob   = program{name: "nc-slow-job", play: playSlowJob}
	lineFilter  = program{name: "line-filter", play: playLineFilter}
	logger      = program{name: "logger", play: playLogger}
)

// playRawUpload is judged by the server, which takes a FIN for the end of the data. nc exits with 0 even after a reset.
func playRawUpload(r *run) {
	r.serve(func(c net.Conn, in *bufio.Reader) { r.flow.receive(in) })
	r.startClient("nc.openbsd", "-N", r.host, r.port)
	go r.flow.send(r.client.stdin)
	r.causeEventInFlow()
	err := r.awaitReceiver()
	r.outcome.verdict = verdictOf(err == nil, r.flow.isWhole())
	r.outcome.details = fmt.Sprintf("the server reads %v, then %v", r.flow, cmp.Or(errors.Unwrap(err), io.EOF))
}

// playHalfClose has a server that replies a second after the client's FIN.
func playHalfClose(r *run) {
	r.serve(func(c net.Conn, in *bufio.Reader) {
		r.flow.receive(in)
		time.Sleep(time.Second)
		io.WriteString(c, "stored\n")
	})
	r.startClient("nc.openbsd", "-N", r.host, r.port)
	go r.flow.send(r.client.stdin)
	r.causeEventInFlow()
	r.awaitReceiver()
	reply := r.client.output()
	r.conclude(r.flow.isWhole() && reply == "stored", "%v, reply %q", r.flow, reply)
}

// playSlowJob has a client that half-closes a second after its request, and a server that replies 8 s after that. The
// verdict goes by the reply, since nc exits with 0 even after a reset.
func playSlowJob(r *run) {
	began := make(chan struct{}, 1)
	r.serve(func(c net.Conn, in *bufio.Reader) {
		io.Copy(io.Discard, in)
		began <- struct{}{}
		time.Sleep(8 * time.Second)
		io.WriteString(c, "done\n")
	})
	r.startClient("nc.openbsd", "-N", r.host, r.port)
	fmt.Fprintln(r.client.stdin, "job")
	time.Sleep(time.Second)
	r.client.stdin.Close()
	awaitResult(r, "the job", began)
	r.causeEvent()
	reply := r.client.output()
	r.outcome.verdict = verdictOf(reply == "done", reply == "done")
	r.outcome.details = fmt.Sprintf("reply %q", reply)
}

// filterScript is nc for Node, which fails after a reset.
const filterScript = `const socket = require('net').connect(process.argv[2], process.argv[1]);
process.stdin.pipe(socket).on('end', () => process.exit()).pipe(process.stdout);`

// playLineFilter has a server that answers each line, and a client that reads until the end of the stream.
func playLineFilter(r *run) {
	r.serve(func(c net.Conn, in *bufio.Reader) { io.Copy(c, in) })
	r.startClient("node", "--eval", filterScript, r.host, r.port)
	go r.flow.send(r.client.stdin)
	go r.flow.receive(r.client.stdout)
	r.causeEventInFlow()
	r.concludeFlow()
}

// maxLateWrites is where a story stops counting the writes that reach nobody.
const maxLateWrites = 25

// playLogger counts the lines that miss a restarted syslog server. logger never reads, and reconnects when a write fails.
func playLogger(r *run) {
	host, port := r.serverHostPort()
	listen := []string{"-dkl", host, port}
	if r.connect == unixSocket {
		listen = []string{"-dklU", r.serverAddr}
	}
	server := r.startServer("nc.openbsd", listen...)
	r.startClient("logger", "--tcp", "--server", r.host, "--port", r.port)
	fmt.Fprintln(r.client.stdin, "before the event")
	server.WaitFor("before the event", 0, harness.Patience)
	r.causeEvent()

	const prefix = "after the event: "
	r.outcome.lateWrites = maxLateWrites
	for n := range maxLateWrites {
		fmt.Fprintf(r.client.stdin, "%s%d\n", prefix, n)
		time.Sleep(chatInterval)
		if _, firstStored, ok := strings.Cut(server.Text(0), prefix); ok {
			fmt.Sscan(firstStored, &r.outcome.lateWrites)
			return
		}
	}
}

// tlsSenderScript is `nc -N` over TLS, for Node.
const tlsSenderScript = `const [, host, port, file] = process.argv;
const ca = require('fs').readFileSync(file);
process.stdin.pipe(require('tls').connect({host, port, ca, allowHalfOpen: true})).resume();`

// playFileCopy has the server `nc -N -l </dev/null`, which half-closes as soon as it has a client. With -k, it outlasts
// the connections that only check it.
func playFileCopy(r *run) {
	host, port := r.serverHostPort()
	server := startPiped(r.t, r.rig.Dir, r.suite.paths["nc.openbsd"], "-N", "-k", "-l", host, port)
	server.stdin.Close()
	r.await("nc", r.isServerListening)
	r.startProxies()
	go r.flow.receive(server.stdout)
	if r.accept == tlsSocket {
		r.startClient("node", "--eval", tlsSenderScript, r.host, r.port, r.authority)
	} else {
		r.startClient("nc.openbsd", "-N", r.host, r.port)
	}
	go r.flow.send(r.client.stdin)
	r.await("traffic", func() bool { return r.flow.received.Load() >= r.flow.warmUp() || r.client.Ended() })
	r.causeEvent()
	isCut := r.client.Exit(harness.Patience) != 0 || !r.flow.hasSentAll.Load()
	r.conclude(!isCut && harness.Holds(harness.Patience, r.flow.isWhole), "%v", r.flow)
}
