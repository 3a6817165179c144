package record

import (
	"context"
	"fmt"
	"log/slog"
	"strings"
	"sync"
	"time"

	"github.com/kzfast/kzfast/internal/admin/api"
	"github.com/kzfast/kzfast/internal/admin/metrics"
)

// An Audit writes down what operators change, and who was not let in. Both go to the
// log with component=audit, to the journal and to the metrics.
type Audit struct {
	log     *slog.Logger
	journal *Journal
	member  func() string // id of this one

	mu       sync.Mutex
	looking  map[string]int        // requests under way by kind
	requests map[[3]string]float64 // by the labels of ManagementRequests
	actions  map[[2]string]float64 // by those of ManagementActions
	logins   denials
	others   denials // apart, so that guesses at passwords are not lost among them
}

// denials are those of one sort.
type denials struct {
	told   time.Time // when one was written last
	untold int       // since then
	last   denial    // of them
}

// A denial tells who was not let in. The name is what he called himself, or empty.
type denial struct{ name, from, why string }

// NewAudit writes to both. member gives the id of this one.
func NewAudit(log *slog.Logger, j *Journal, member func() string) *Audit {
	return &Audit{
		log: log.With("component", "audit"), journal: j, member: member,
		looking: make(map[string]int), requests: make(map[[3]string]float64), actions: make(map[[2]string]float64),
	}
}

// LoggedIn records who came in.
func (a *Audit) LoggedIn(o api.Operator) {
	a.log.Info("operator logged in", "operator", o.Name, "role", o.Role, "from", o.From, "via", o.Via)
}

// Changed records what an operator did, or tried to do when there is an error. The first
// word of what names the action; there are few of those.
func (a *Audit) Changed(o api.Operator, what string, err error) {
	e := api.Event{Member: a.member(), Kind: "mgmt.action", Severity: api.Info, Text: o.String() + ": " + what}
	level, result := slog.LevelInfo, "ok"
	about := []any{"event", "mgmt.action", "operator", o.Name, "via", o.Via, "from", o.From, "action", what}
	if err != nil {
		level, result = slog.LevelWarn, "error"
		e.Severity, e.Text = api.Warning, e.Text+": "+err.Error()
		about = append(about, "err", err)
	}
	a.log.Log(context.Background(), level, "operator acted", append(about, "result", result)...)
	a.journal.Add(e)
	action, _, _ := strings.Cut(what, " ")
	a.mu.Lock()
	defer a.mu.Unlock()
	a.actions[[2]string{action, result}]++
}

// Denied records somebody who was not let in.
func (a *Audit) Denied(name, from, why string) {
	d := &a.others
	if name != "" {
		d = &a.logins
	}
	a.mu.Lock()
	d.last, d.untold = denial{name, from, why}, d.untold+1
	a.mu.Unlock()
	a.tell(d, time.Now())
}

// TellRest writes down what Denied has kept back.
func (a *Audit) TellRest(now time.Time) {
	a.tell(&a.logins, now)
	a.tell(&a.others, now)
}

// tell writes down the last denial once a second, with how many others there were, because
// anybody can bring them about.
func (a *Audit) tell(d *denials, now time.Time) {
	a.mu.Lock()
	last, others := d.last, d.untold-1
	if others < 0 || now.Sub(d.told) < time.Second {
		a.mu.Unlock()
		return
	}
	d.told, d.untold = now, 0
	a.mu.Unlock()
	about := []any{"event", "auth.denied", "operator", last.name, "from", last.from, "reason", last.why}
	text := fmt.Sprintf("%q from %s was denied: %s", last.name, last.from, last.why)
	if others > 0 {
		about = append(about, "others", others)
		text += fmt.Sprintf("; %d earlier attempts were denied too", others)
	}
	a.log.Warn("operator refused", about...)
	a.journal.Add(api.Event{Member: a.member(), Kind: "auth.denied", Severity: api.Warning, Text: text, Count: others + 1})
}

// Asked counts a request; call the function that it gives when it is answered.
func (a *Audit) Asked(kind, op string) (answered func(status int)) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.looking[kind]++
	return func(status int) {
		result := "ok"
		switch {
		case status >= 500:
			result = "error"
		case status >= 400:
			result = "refused"
		}
		a.mu.Lock()
		defer a.mu.Unlock()
		a.looking[kind]--
		a.requests[[3]string{kind, op, result}]++
	}
}

// Emit is a [metrics.Source].
func (a *Audit) Emit(e metrics.Emitter) {
	a.mu.Lock()
	defer a.mu.Unlock()
	for kind, n := range a.looking {
		e.Value(metrics.ManagementSessions, float64(n), kind)
	}
	for l, n := range a.requests {
		e.Value(metrics.ManagementRequests, n, l[:]...)
	}
	for l, n := range a.actions {
		e.Value(metrics.ManagementActions, n, l[:]...)
	}
}

// Excerpt is as much of what a stranger sent as belongs in a log.
func Excerpt(text string) string { return text[:min(len(text), 64)] }
