//go:build linux

package timers

import (
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"github.com/kzfast/kzfast/internal/admin/access"
	"github.com/kzfast/kzfast/internal/admin/api"
	"github.com/kzfast/kzfast/internal/command/cli"
	"github.com/kzfast/kzfast/internal/testutil/sim/world"
)

// A member is a gateway as its operator sees it.
type member struct {
	*world.Gateway
	r          *rig
	host       *world.Host
	ip, config string
}

func (m *member) start() { m.Gateway = m.host.StartGateway(m.config) }

func (m *member) id() string { return "tcp://" + m.ip + ":5942" }

func (m *member) get(path string, response any) {
	m.r.must(m.Admin("GET", "/api/v1/"+path, nil, response))
}

// command runs a command of kzfast on the member's host, and returns its output.
func (m *member) command(line string) (output string, err error) {
	var out strings.Builder
	root := &cobra.Command{SilenceErrors: true, SilenceUsage: true}
	root.AddGroup(&cobra.Group{ID: cli.Group})
	root.AddCommand(cli.Commands(cli.Options{})...)
	root.SetArgs(append(strings.Fields(line), "--socket", access.SocketPath(filepath.Join(m.Dir, "gateway.xml"))))
	root.SetOut(&out)
	root.SetErr(&out)
	p := m.host.Start("kzfast", nil)
	defer p.Kill()
	p.Do(func() { err = root.Execute() })
	return out.String(), err
}

func (m *member) mustRun(line string) {
	if output, err := m.command(line); err != nil {
		m.r.fatalf("kzfast %s: %v\n%s", line, err, output)
	}
}

// awaitOutput waits until a command prints all the phrases.
func (m *member) awaitOutput(line string, phrases ...string) {
	var output string
	var err error
	if !holds(func() bool { output, err = m.command(line); return containsAll(output, phrases) }) {
		m.r.fatalf("kzfast %s at %s does not print all of %q: %v\n%s", line, m.host.Name, phrases, err, output)
	}
}

func containsAll(text string, phrases []string) bool {
	return !slices.ContainsFunc(phrases, func(p string) bool { return !strings.Contains(text, p) })
}

// series returns the values of the series that begin with a prefix, such as "gateway_sessions{", and have all the labels.
func (m *member) series(prefix string, labels ...string) (values []float64) {
	var text string
	m.r.must(m.Admin("GET", "/metrics", nil, &text))
	for line := range strings.Lines(text) {
		if strings.HasPrefix(line, prefix) && containsAll(line, labels) {
			value, err := strconv.ParseFloat(strings.TrimSpace(line[strings.LastIndexByte(line, ' '):]), 64)
			m.r.must(err)
			values = append(values, value)
		}
	}
	return values
}

// sum adds up the series of a metric that have all the labels. It returns -1 if there is none.
func (m *member) sum(metric string, labels ...string) (sum int) {
	values := m.series(metric+"{", labels...)
	if values == nil {
		return -1
	}
	for _, value := range values {
		sum += int(value)
	}
	return sum
}

func (m *member) awaitSum(want int, metric string, labels ...string) {
	if !holds(func() bool { return m.sum(metric, labels...) == want }) {
		m.r.fatalf("%s%v at %s is %d, want %d", metric, labels, m.host.Name, m.sum(metric, labels...), want)
	}
}

func (m *member) alarms() []api.Alarm {
	var list api.List[api.Alarm]
	m.get("alarms", &list)
	return list.Items
}

func (m *member) hasAlarm(name string, phrases ...string) bool {
	return slices.ContainsFunc(m.alarms(), func(a api.Alarm) bool { return a.Name == name && containsAll(a.Text+" "+a.Remedy, phrases) })
}

func (m *member) awaitAlarm(name string, phrases ...string) {
	if !holds(func() bool { return m.hasAlarm(name, phrases...) }) {
		m.r.fatalf("%s has no alarm %s with %q, but %+v", m.host.Name, name, phrases, m.alarms())
	}
}

func (m *member) awaitNoAlarm(name string) {
	m.r.eventually(name+" ends at "+m.host.Name, func() bool { return !m.hasAlarm(name) })
}

func (m *member) events(query string) []api.Event {
	var list api.List[api.Event]
	m.get("events"+query, &list)
	return list.Items
}

// wantOnlyAlarms fails if any other alarm has ever been raised.
func (m *member) wantOnlyAlarms(names ...string) {
	for _, e := range m.events("") {
		if e.Alarm != "" && !slices.Contains(names, e.Alarm) {
			m.r.errorf("%s: alarm %s: %s", m.host.Name, e.Alarm, e.Text)
		}
	}
}
