//go:build linux

package harness

import (
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/kzfast/kzfast/internal/admin/api"
)

// Operates runs a command of kzfast for m, and gives all that it says and its exit status.
func (m *Member) Operates(args ...string) (string, int) {
	cmd := exec.Command(Kzfast(m.F.T), append(args, "--config", filepath.Join(m.F.Dir, m.Name+".xml"))...)
	out, _ := cmd.CombinedOutput()
	return string(out), cmd.ProcessState.ExitCode()
}

// WantSaid waits until a command says all words.
func (m *Member) WantSaid(command string, words ...string) {
	m.F.T.Helper()
	var said string
	if !Holds(Patience, func() bool {
		said, _ = m.Operates(strings.Fields(command)...)
		return !slices.ContainsFunc(words, func(w string) bool { return !strings.Contains(said, w) })
	}) {
		m.F.T.Fatalf("kzfast %s at %s does not say all of %q:\n%s", command, m.Name, words, said)
	}
	m.F.T.Logf("kzfast %s at %s:\n%s", command, m.Name, said)
}

// WantSum waits until the series of a metric that have all labels add up to between least and most.
func (m *Member) WantSum(least, most float64, metric string, labels ...string) {
	m.F.T.Helper()
	var sum float64
	var found bool
	if !Holds(Patience, func() bool {
		sum, found = 0, false
		for series, v := range m.Samples() {
			if strings.HasPrefix(series, metric+"{") && !slices.ContainsFunc(labels, func(l string) bool { return !strings.Contains(series, l) }) {
				sum, found = sum+v, true
			}
		}
		return found && sum >= least && sum <= most
	}) {
		m.F.T.Fatalf("%s%v at %s is %v (there: %v), want %v to %v", metric, labels, m.Name, sum, found, least, most)
	}
}

// WantOnlyAlarms wants that no other alarms of tunnels, back ends and balancers were ever raised.
func (m *Member) WantOnlyAlarms(names ...string) {
	m.F.T.Helper()
	var l api.List[api.Event]
	(&Operator{m.AdminSocket(), m.F.T, "http://member/api/v1/"}).Request("GET events", &l)
	for _, e := range l.Items {
		if subject, _, _ := strings.Cut(e.Alarm, "_"); slices.Contains([]string{"tunnel", "back", "balancer"}, subject) && !slices.Contains(names, e.Alarm) {
			m.F.T.Errorf("%s: alarm %s: %s", m.Name, e.Alarm, e.Text)
		}
	}
}

func (m *Member) WantReady(query string, want int) {
	m.F.T.Helper()
	Eventually(m.F.T, Patience, func() bool {
		res, err := m.AdminSocket().Get("http://member/ready" + query)
		return err == nil && res.Body.Close() == nil && res.StatusCode == want
	}, "/ready%s of %s is not %d", query, m.Name, want)
}

// An Alarm is one as the API has it.
type Alarm struct{ Name, Severity, Text, Remedy string }

// Alarms asks a member for those of the whole cluster.
func (m *Member) Alarms(t *testing.T) []Alarm {
	t.Helper()
	var l struct{ Items []Alarm }
	(&Operator{m.AdminSocket(), t, "http://member/api/v1/"}).Request("GET alarms", &l)
	return l.Items
}

// WantAlarm waits for an alarm with all words in its text and remedy, and gives how long that took.
func (m *Member) WantAlarm(t *testing.T, name string, words ...string) time.Duration {
	t.Helper()
	began := time.Now()
	var last []Alarm
	wanted := func(a Alarm) bool {
		return a.Name == name && !slices.ContainsFunc(words, func(w string) bool { return !strings.Contains(a.Text+" "+a.Remedy, w) })
	}
	if !Holds(Patience, func() bool { last = m.Alarms(t); return slices.ContainsFunc(last, wanted) }) {
		t.Fatalf("no alarm %s with %q in %+v", name, words, last)
	}
	return time.Since(began)
}

func (m *Member) WantNoAlarm(t *testing.T, name string) {
	t.Helper()
	Eventually(t, Patience, func() bool {
		for _, a := range m.Alarms(t) {
			if a.Name == name {
				return false
			}
		}
		return true
	}, "%s is still raised", name)
}

// Says runs a command of kzfast whatever its exit status is.
func (m *Member) Says(args ...string) string {
	m.beforeCommand(args)
	out, _ := exec.Command(Kzfast(m.F.T), append(args, "--config", filepath.Join(m.F.Dir, m.Name+".xml"))...).Output()
	return string(out)
}

// WantAlarm waits for an alarm of m with these words.
func (f *Fleet) WantAlarm(m *Member, name string, words ...string) {
	f.T.Helper()
	var c api.Cluster
	if !Holds(Patience, func() bool {
		c = api.Cluster{}
		(&Operator{m.AdminSocket(), f.T, "http://member/api/v1/"}).Request("GET cluster", &c)
		return slices.ContainsFunc(c.Alarms, func(a api.Alarm) bool {
			return a.Name == name && !slices.ContainsFunc(words, func(w string) bool { return !strings.Contains(a.Text+" "+a.Remedy, w) })
		})
	}) {
		f.T.Fatalf("%s raises %+v, want %s with %q", m.Name, c.Alarms, name, words)
	}
}
