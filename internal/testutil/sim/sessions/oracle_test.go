//go:build linux

package sessions

import (
	"slices"
	"testing"
	"time"

	"github.com/kzfast/kzfast/internal/testutil/sim/scenario"
)

// A planted is a made-up outcome of a scenario, with the finding that it must cause.
type planted struct {
	values string
	plant  func(subject, control *record)
	want   string // a symptom, or "" for no finding
}

// flawless returns a run in which each end sends 100 bytes at 1 s and at 3 s, and the closer closes at 4 s.
func flawless(p *plan) *record {
	r := &record{activeAt: 4 * time.Second, eventAt: 2 * time.Second, isComplete: true}
	for name, a := range map[string]*account{"client": &r.client, "backend": &r.backend} {
		*a = account{sends: []send{{time.Second, 100}, {3 * time.Second, 200}}, handled: 200, handledAt: 3 * time.Second, verdict: normal, toldAt: 4 * time.Second}
		if !p.Is(name, "websocket", "resumable") {
			a.verdict = orderly
		}
		if p.Is("closer", name) {
			a.closedAt = 4 * time.Second
		}
	}
	return r
}

// symptoms returns what the oracles find in the planted outcome.
func (c planted) symptoms(t *testing.T) (symptoms []string) {
	t.Helper()
	_, s, err := scenario.Parse([]scenario.Family{Family}, "sessions 1 "+c.values)
	if err != nil {
		t.Fatal(err)
	}
	p := newPlan(s)
	p.client.code, p.backend.code = normal, normal
	subject, control := flawless(p), flawless(p)
	c.plant(subject, control)
	var o scenario.Outcome
	judge(&o, &comparison{p, control, subject})
	for _, f := range o.Findings {
		symptoms = append(symptoms, f.Symptom)
	}
	return symptoms
}

func checkPlanted(t *testing.T, cases map[string]planted) {
	t.Helper()
	for name, c := range cases {
		if got := c.symptoms(t); c.want == "" && got != nil || c.want != "" && !slices.Contains(got, c.want) {
			t.Errorf("%s: found %q, want %q", name, got, c.want)
		}
	}
}

// The exceptions allow everything here, so only the oracle of silent losses has findings.
func TestSilentLossHasTwoExcuses(t *testing.T) {
	defer func(saved []exception) { exceptions = saved }(exceptions)
	all := exception{name: "all", applies: func(*end) bool { return true }}
	for _, r := range rules {
		all.rules = append(all.rules, r.name)
	}
	exceptions = []exception{all}

	const found = "silent-loss-client"
	loses := func(s, _ *record) { s.client.handled = 100 }
	losesAfter := func(closedAt, toldAt time.Duration) func(s, _ *record) {
		return func(s, _ *record) { s.client.handled, s.client.closedAt, s.client.toldAt = 100, closedAt, toldAt }
	}
	losesAfterPause := func(handled int, toldAt time.Duration) func(s, _ *record) {
		return func(s, _ *record) { s.client.handled, s.client.toldAt, s.backend.sends[1].at = handled, toldAt, toldAt }
	}
	checkPlanted(t, map[string]planted{
		"nothing is lost":      {"", func(_, _ *record) {}, ""},
		"a download is cut":    {"", loses, found},
		"an upload is cut":     {"", func(s, _ *record) { s.backend.handled = 199 }, "silent-loss-backend"},
		"in a kick":            {"event=kick", loses, found},
		"in a drain":           {"client=tcp backend=tcp event=drain", loses, found},
		"with another code":    {"other=other-code", func(s, _ *record) { s.client.handled, s.client.verdict = 100, otherCode }, found},
		"the receiver is told": {"", func(s, _ *record) { s.client.handled, s.client.verdict = 100, broken }, ""},
		"the sender is told":   {"", func(s, _ *record) { s.client.handled, s.backend.verdict = 100, goingAway }, ""},
		"a write is under way": {"", func(s, _ *record) { s.client.handled, s.backend.blockedUntil = 100, horizon }, ""},
		"a write is refused":   {"backend=tcp", func(s, _ *record) { s.client.handled, s.backend.wasRefused = 100, true }, ""},

		"after a drain's FIN on an idle stream": {"client=tcp backend=tcp event=drain", losesAfterPause(100, 8*time.Second), "idle-loss-client"},
		"after a shorter pause":                 {"client=tcp backend=tcp event=drain", losesAfterPause(100, 4*time.Second), found},
		"before the pause":                      {"client=tcp backend=tcp event=drain", losesAfterPause(50, 8*time.Second), found},

		"the control loses as much": {"", func(s, c *record) { s.client.handled, c.client.handled = 100, 100 }, ""},
		"the control loses less":    {"", func(s, c *record) { s.client.handled, c.client.handled = 100, 101 }, found},

		"sent to a closed socket":        {"backend=tcp", losesAfter(2*time.Second, 2*time.Second), ""},
		"sent to a closed event stream":  {"client=events", losesAfter(2*time.Second, 4*time.Second), ""},
		"sent before the socket closed":  {"backend=tcp", losesAfter(2*time.Second, 4*time.Second), found},
		"sent behind an unread answer":   {"backend=tcp client-pace=stalls", losesAfter(2*time.Second, 4*time.Second), ""},
		"sent before a slow end closed":  {"backend=tcp client-pace=stalls", losesAfter(3500*time.Millisecond, 4*time.Second), found},
		"sent after a half-close":        {"client=tcp", losesAfter(2*time.Second, 2*time.Second), found},
		"sent after the gateway's close": {"event=kick", losesAfter(0, 2*time.Second), found},
	})
}

func TestExceptionsLeaveFaultsVisible(t *testing.T) {
	drains := func(s *record) {
		s.client.closedAt, s.client.verdict, s.backend.verdict = 0, goingAway, goingAway
	}
	breaks := func(at time.Duration) func(s, _ *record) {
		return func(s, _ *record) { s.client.verdict, s.client.toldAt = broken, at }
	}
	checkPlanted(t, map[string]planted{
		"a drain overtakes a later message":    {"event=drain", func(s, _ *record) { drains(s); s.client.handled = 100 }, ""},
		"a drain drops an earlier one":         {"event=drain", func(s, _ *record) { drains(s); s.client.handled = 0 }, "lost-client"},
		"a drain drops an upload":              {"event=drain", func(s, _ *record) { drains(s); s.backend.handled = 100 }, "lost-backend"},
		"a drain breaks a WebSocket":           {"event=drain", breaks(4 * time.Second), "cut-client"},
		"a drain breaks it at the deadline":    {"event=drain", breaks(12 * time.Second), ""},
		"a drain sends a foreign code":         {"event=drain", func(s, _ *record) { s.client.verdict = otherCode }, "wrong-code-client"},
		"a kick drops an earlier message":      {"event=kick", func(s, _ *record) { drains(s); s.backend.handled = 0 }, "lost-backend"},
		"a close times out behind a stall":     {"backend-pace=stalls", breaks(9 * time.Second), ""},
		"it does so too early":                 {"backend-pace=stalls", breaks(5 * time.Second), "cut-client"},
		"it does so without a slow end":        {"", breaks(9 * time.Second), "cut-client"},
		"a working end is answered late":       {"", func(s, _ *record) { s.client.toldAt = time.Minute }, "late-client"},
		"a host confirms what it holds":        {"backend=tcp other=fails failure=resets", func(s, _ *record) { s.backend.handled, s.backend.verdict = 100, untold }, ""},
		"a gateway confirms for a WebSocket":   {"other=fails failure=resets", func(s, _ *record) { s.backend.handled, s.backend.verdict = 100, untold }, "false-success-client"},
		"a backend's reset arrives as a FIN":   {"client=tcp backend=tcp other=fails failure=resets", func(_, c *record) { c.client.verdict = broken }, "masked-failure-client"},
		"an emulated client cannot be told so": {"client=emulated other=fails failure=resets", func(_, c *record) { c.client.verdict = broken }, ""},
	})
}
