//go:build linux

package resume

import (
	"fmt"
	"strings"
	"syscall"
	"testing"

	"github.com/kzfast/kzfast/e2e/harness"
	"github.com/kzfast/kzfast/e2e/harness/backend"
	"github.com/kzfast/kzfast/internal/testutil/integrity"
)

// A site is two members with one resumable service, and the network in front of them.
type site struct {
	*harness.Rig
	t       *testing.T
	network *network
	backend *harness.Process // runs apps/resume/numbers.mjs
	cuts    int

	properties []string // names and values, besides the grace period
}

func newSite(t *testing.T) *site {
	r := harness.NewRig(t, 2)
	return &site{Rig: r, t: t, network: newNetwork(t, r.Network+".200")}
}

// start runs the members. more follows the service's options, and after follows the service. The grace period is longer
// than any wait of a test, so its end explains no result.
func (s *site) start(kind, scheme, connect, more, after string) {
	s.t.Helper()
	s.RunCluster(fmt.Sprintf("<service><name>app</name><accept>%s://%s/</accept><connect>%s</connect><type>%s</type>%s%s%s</service>%s",
		scheme, s.network.addr, connect, kind, s.props(), harness.Options(scheme+".bind", "{ip}:{port}"), more, after))
	s.SeeOneAnother()
	s.network.leadTo(s.Members[0])
}

func (s *site) props() string {
	return harness.Props(append([]string{"kz:client.grace", "10 minutes"}, s.properties...)...)
}

// serve starts a server of apps/resume behind an http.proxy, and returns the server's own URL.
func (s *site) serve(script, more string) string {
	s.t.Helper()
	harness.Need(s.t, harness.AppModules)
	app := backend.NewApp(s.t)
	app.Serve(nil, "node", s.file(script), app.Host, app.Port)
	s.backend = app.Process
	url := "http://" + app.Host + ":" + app.Port + "/"
	s.start("http.proxy", "http", url, more, "")
	return url
}

func (s *site) file(name string) string { return backend.AppFile(s.t, "resume/"+name) }

// An output returns what a client has printed so far: a line for each number, and at last "done".
type output func() string

// client starts a script of apps/resume in Node.
func (s *site) client(script string) (*harness.Process, output) {
	p := harness.Start(s.t, s.Dir, "client", nil, "node", "--no-warnings", s.file(script), s.network.addr)
	return p, func() string { return p.Text(0) }
}

// awaitProgress waits until the client prints more.
func (s *site) awaitProgress(out output) {
	s.t.Helper()
	before := out()
	if !harness.Holds(harness.Patience, func() bool { return out() != before }) {
		s.t.Fatalf("the client is stuck after %d cuts:\n%s", s.cuts, before)
	}
}

// move cuts the client's connections, calls whileAway, and waits until the client has resumed at the other member.
func (s *site) move(out output, whileAway func()) {
	s.t.Helper()
	s.awaitProgress(out)
	s.network.cut()
	s.cuts++
	resumed := s.returns("resumed")
	whileAway()
	s.network.leadTo(s.Members[s.cuts%2])
	if !harness.Holds(harness.Patience, func() bool { return s.returns("resumed") > resumed }) {
		s.t.Fatalf("no return after cut %d; the client printed:\n%s", s.cuts, out())
	}
}

// roam moves the client to the other member and back to its owner, and checks that it has missed nothing.
func (s *site) roam(out output) {
	s.t.Helper()
	s.move(out, func() {})
	s.move(out, func() {})
	if s.returns("relayed") == 0 {
		s.t.Error("no return was relayed to the owner")
	}
	s.finish(out)
}

// finish ends the stream, and checks that the backend had one request, and that the client has each number once and in order.
func (s *site) finish(out output) {
	s.t.Helper()
	s.awaitProgress(out)
	s.backend.Signal(syscall.SIGUSR2)
	s.backend.WaitFor("sent ", 0, harness.Patience)
	log := strings.TrimPrefix(s.backend.Text(0), "ready\n")
	var sent int
	if _, err := fmt.Sscanf(log, "request\nsent %d\n", &sent); err != nil || strings.Count(log, "\n") != 2 {
		s.t.Fatalf("want one request at the backend, which printed:\n%s", log)
	}
	var want strings.Builder
	for n := range sent {
		fmt.Fprintln(&want, n+1)
	}
	want.WriteString("done\n")
	harness.Holds(harness.Patience, func() bool { return strings.HasSuffix(out(), "done\n") })
	if got := out(); got != want.String() {
		s.t.Errorf("%swant 1 to %d and done, got %q", integrity.MarkIf(!strings.HasPrefix(want.String(), got)), sent, got)
	}
}

func (s *site) returns(result string) float64 {
	return s.metric("gateway_resumable_returns_total", `result="`+result+`"`)
}

// metric sums, over both members, the series of a metric whose labels contain label.
func (s *site) metric(name, label string) (sum float64) {
	for _, m := range s.Members {
		for series, value := range m.Samples() {
			if strings.HasPrefix(series, name+"{") && strings.Contains(series, label) {
				sum += value
			}
		}
	}
	return sum
}
