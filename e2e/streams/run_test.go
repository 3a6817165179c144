//go:build linux

package streams

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/kzfast/kzfast/e2e/harness"
	"github.com/kzfast/kzfast/internal/testutil/integrity"
)

// A run is one story on one route, with its own addresses and processes.
type run struct {
	story
	route
	t     *testing.T
	suite *suite
	rig   *harness.Rig
	flow  *flow

	serverAddr string // host and port, or the path of a Unix socket
	host, port string // that the client dials
	authority  string // the file with the CA of a TLS accept

	client     *process
	haproxy    *process
	killServer func()
	restart    func() // starts the server again

	eventAt   time.Time
	stoppedAt <-chan time.Time // has the time of the gateway's exit, after SIGTERM
	outcome   outcome
}

func newRun(t *testing.T, suite *suite, s story, route route) *run {
	if route.via == direct {
		s.accept, s.connect = plainTCP, plainTCP
	}
	r := &run{story: s, route: route, t: t, suite: suite}
	r.rig = harness.NewRig(t, route.layout.gateways())
	r.flow = newFlow(t.Context(), s.traffic)
	r.serverAddr = r.rig.BrokerAddr(201)
	if s.connect == unixSocket {
		// The folder of the run has too long a name for a socket.
		r.serverAddr = filepath.Join(harness.Scratch, r.rig.Network+".sock")
	}
	return r
}

func (r *run) file(name string) string { return filepath.Join(r.rig.Dir, name) }

func (r *run) writeFile(name, text string) string {
	must(r.t, os.WriteFile(r.file(name), []byte(text), 0o600))
	return r.file(name)
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// await waits for progress.
func (r *run) await(what string, cond func() bool) {
	r.t.Helper()
	harness.Eventually(r.t, harness.Patience, cond, "no sign of %s", what)
}

// awaitResult waits for the result of a goroutine.
func awaitResult[T any](r *run, what string, results <-chan T) (result T) {
	r.t.Helper()
	select {
	case result = <-results:
	case <-time.After(harness.Patience):
		r.t.Fatalf("no sign of %s within %v", what, harness.Patience)
	}
	return result
}

// causeEventInFlow causes the event once the receiver has seen the story's kind of traffic.
func (r *run) causeEventInFlow() {
	r.await("traffic", func() bool { return r.flow.received.Load() >= r.flow.warmUp() })
	r.causeEvent()
}

// causeEvent causes the story's event, and lets the flow end after its aftermath.
func (r *run) causeEvent() {
	if r.traffic == idle {
		time.Sleep(idleTime)
	}
	r.eventAt = time.Now()
	switch {
	case r.event == ordinaryEnd:
	case r.event == clientKilled:
		r.client.Kill()
	case r.event == serverKilled:
		r.killServer()
	case r.event == serverRestarted:
		r.killServer()
		r.restart()
	case r.via == haproxy:
		r.operateHAProxy()
	case r.via != direct:
		r.operateGateways()
	}
	time.AfterFunc(r.event.aftermath(), r.flow.finish)
}

// conclude records the verdict from the client's exit code and from whether its work was done.
func (r *run) conclude(isWhole bool, format string, args ...any) {
	code := r.client.Exit(harness.Patience)
	r.outcome.verdict = verdictOf(code == 0, isWhole)
	r.outcome.details = fmt.Sprintf("exit %d, %s", code, fmt.Sprintf(format, args...))
}

// concludeFlow records the verdict of a client that receives the flow.
func (r *run) concludeFlow() {
	r.awaitReceiver()
	r.conclude(r.flow.isWhole(), "%v", r.flow)
}

// awaitReceiver returns the error that has ended the flow's receiver, which is nil for a FIN.
func (r *run) awaitReceiver() error {
	err := awaitResult(r, "the end of the stream", r.flow.ended)
	if errors.Is(err, errCorrupt) {
		r.t.Error(integrity.Marker, err)
	}
	return err
}
