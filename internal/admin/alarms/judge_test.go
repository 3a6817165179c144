package alarms

import (
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/kzfast/kzfast/internal/admin/api"
	"github.com/kzfast/kzfast/internal/admin/metrics"
	"github.com/kzfast/kzfast/internal/admin/record"
)

// well is a cluster without anything wrong.
func well() *facts {
	member := func(id string) api.Member {
		return api.Member{ID: id, State: api.Up, Process: &api.Process{ConfigHash: "a"}, Figures: &api.Figures{Files: 10, FilesLimit: 1000, Memory: 1 << 20, MemoryLimit: 1 << 30}}
	}
	return &facts{
		now: noon, cluster: "demo", members: []api.Member{member("tcp://10.0.0.1:5942"), member("tcp://10.0.0.2:5942")},
		balancers:    []api.BalancerURI{{URI: "ws://b/", Targets: []api.Target{{State: "active"}, {State: "full"}}}},
		plenty:       map[string]time.Time{"ws://b/": noon},
		certificates: []api.Certificate{{Alias: "good"}, {Alias: "old authority", Trusted: true}},
		opened:       600, refused: 24,
	}
}

func TestJudge(t *testing.T) {
	if causes := well().judge(); len(causes) > 0 {
		t.Errorf("nothing is wrong: %+v", causes)
	}
	for name, c := range map[string]struct {
		wrong func(*facts)
		want  string // names, severities
		says  string
	}{
		"failed":         {func(f *facts) { f.members[1].State = api.Failed }, "member_failed critical, last_member critical", "10.0.0.2"},
		"paused":         {func(f *facts) { f.members[1].State, f.members[1].Paused = api.Failed, true }, "member_paused critical, last_member critical", "kill -CONT"},
		"left":           {func(f *facts) { f.members[1].State = api.Left }, "last_member critical", "only one of 2"},
		"configurations": {func(f *facts) { f.members[1].Process.ConfigHash = "b" }, "configurations_differ warning", "10.0.0.1:5942 | 10.0.0.2:5942"},
		"no answer":      {func(f *facts) { f.members[1].Process = nil }, "", ""},
		"clock":          {func(f *facts) { f.members[1].Skew = -2.5 }, "clocks_differ warning", "10.0.0.2"},
		"no target":      {func(f *facts) { f.balancers[0].Targets = []api.Target{{State: "ejected"}} }, "balancer_empty critical", "ws://b/"},
		"not here":       {func(f *facts) { f.balancers[0] = api.BalancerURI{URI: "ws://b/", Reason: "no jms"} }, "", ""},
		"one target":     {func(f *facts) { f.balancers[0].Targets[1].State = "disabled" }, "balancer_single warning", "ws://b/"},
		"only one ever":  {func(f *facts) { f.balancers[0].Targets[1].State = "disabled"; clear(f.plenty) }, "", ""},
		"certificate":    {func(f *facts) { f.certificates[0].Severity, f.certificates[0].Fault = api.Critical, "it expires" }, "certificate_expires critical", "it expires"},
		"files":          {func(f *facts) { f.members[0].Figures.Files = 801 }, "files_scarce warning", "801 of 1000"},

		"few handshakes": {func(f *facts) { f.opened, f.refused = 2, 2 }, "", ""},
		"handshakes":     {func(f *facts) { f.refused = 600 }, "handshakes_fail warning", "50%"},
		"health":         {func(f *facts) { f.gossip.health = 3 }, "gossip_slow warning", "either side"},
		"no live peer":   {func(f *facts) { f.gossip.health, f.members[1].State = 3, api.Failed }, "member_failed critical, last_member critical", "10.0.0.2"},
		"record":         {func(f *facts) { f.gossip.lag = map[string]float64{"m": 11} }, "record_late warning", "m"},
		"no key":         {func(f *facts) { f.gossip.readable = true }, "gossip_open warning", "not protected by a key"},
		"no key here":    {func(f *facts) { f.gossip.readable, f.members[0].ID = true, "tcp://127.0.0.1:5942" }, "", ""},
	} {
		f := well()
		c.wrong(f)
		var got []string
		text := ""
		for _, cause := range f.judge() {
			got = append(got, cause.Name+" "+string(cause.Severity))
			text += cause.Text + cause.Remedy
			if cause.Remedy == "" || cause.Member == "" {
				t.Errorf("%s: no remedy or member: %+v", name, cause)
			}
		}
		if strings.Join(got, ", ") != c.want || !strings.Contains(text, c.says) {
			t.Errorf("%s: %v %q, want %s with %q", name, got, text, c.want, c.says)
		}
	}
}

func TestAlarmsWaitAndClear(t *testing.T) {
	a := New(Options{}, Kept{})
	var j record.Journal
	c := cause{Alarm: api.Alarm{Name: "files_scarce", Severity: api.Warning, Text: "scarce"}, lasts: 30 * time.Second}
	at := func(second int, present bool, up int) {
		t.Helper()
		var causes []cause
		if present {
			causes = []cause{c}
		}
		a.update(noon.Add(time.Duration(second)*time.Second), causes, &j)
		if got := a.Raised(); len(got) != up || up > 0 && !got[0].Since.Equal(noon.Add(10*time.Second)) {
			t.Errorf("after %d s: %+v", second, got)
		}
	}
	at(0, true, 0)
	at(5, false, 0)
	at(10, true, 0)
	at(39, true, 0)
	at(40, true, 1)
	at(50, false, 1)
	at(55, true, 1) // it only flickered
	at(60, false, 1)
	at(70, false, 0)
	var kinds []string
	for _, e := range j.Events(0) {
		kinds = append(kinds, e.Kind)
	}
	if !slices.Equal(kinds, []string{"alarm.raised", "alarm.cleared"}) {
		t.Errorf("told %v", kinds)
	}
}

func TestAlarmsAreNamedOnce(t *testing.T) {
	list := api.Distinct([]api.Alarm{
		{Name: "member_failed", About: "c", Member: "b", Severity: api.Critical, Since: noon.Add(1)},
		{Name: "files_scarce", Member: "b", Severity: api.Warning, Since: noon},
		{Name: "files_scarce", Member: "a", Severity: api.Warning, Since: noon.Add(1)},
		{Name: "member_failed", About: "c", Member: "a", Severity: api.Critical, Since: noon},
		{Name: "back_end_down", About: "shop", Member: "a", Severity: api.Warning, Since: noon}, // one of two is left
		{Name: "back_end_down", About: "shop", Member: "b", Severity: api.Critical, Since: noon.Add(1)},
	})
	if len(list) != 4 || list[0].Member != "b" || list[0].Name != "back_end_down" || list[1].Member != "a" || list[1].Name != "member_failed" {
		t.Errorf("%+v", list)
	}
}

// series is a [metrics.Emitter] that writes down what it gets.
type series map[string]float64

func (s series) Value(m *metrics.Metric, v float64, labels ...string) {
	s[m.Name+" "+strings.Join(labels, " ")] = v
}
func (s series) Histogram(*metrics.Metric, []uint64, float64, ...string) {}

func TestAlarmMetric(t *testing.T) {
	a, got := New(Options{}, Kept{}), make(series)
	f := well()
	f.members[1].State = api.Failed
	a.update(noon, f.judge(), &record.Journal{})
	a.Emit(got)
	if want := (series{"gateway_alarms member_failed critical": 1, "gateway_alarms last_member critical": 1}); !maps.Equal(got, want) {
		t.Errorf("%v", got)
	}
}
