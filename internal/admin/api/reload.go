package api

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"
)

// A Reload is one replacement of a member's process, or the attempt.
type Reload struct {
	Member string         `json:"member,omitempty"`
	Number int64          `json:"number"` // later ones have higher numbers; 0: there was none
	State  ReloadState    `json:"state,omitempty"`
	Method ReloadMethod   `json:"method,omitempty"` // of one that has succeeded; "" from releases that always re-execute
	Text   string         `json:"text,omitempty"`   // how it ended, in a sentence
	Took   float64        `json:"took,omitempty"`   // seconds for which clients waited
	Kept   int            `json:"kept,omitempty"`   // connections
	Closed map[string]int `json:"closed,omitempty"` // connections, by reason
	From   string         `json:"from,omitempty"`   // version of the program before
	To     string         `json:"to,omitempty"`     // and of the one that runs now
	Check  string         `json:"check,omitempty"`  // what 'kzfast check' says, if that is why it was refused

	// Warnings has the warnings and notes of 'kzfast check' for the new configuration, one line each. After a
	// reload, it also names the services that have only drained backends.
	Warnings []string `json:"warnings,omitempty"`

	Removed   []string `json:"removed,omitempty"`   // services that the reload has removed
	Abandoned []string `json:"abandoned,omitempty"` // addresses at which nothing listens any more; only of an InPlace reload

	Forecast *Forecast `json:"forecast,omitempty"` // of a dry run
}

// A ReloadState is how far a reload is.
type ReloadState string

// The states of a reload.
const (
	Reloading ReloadState = "reloading"
	Reloaded  ReloadState = "reloaded"
	Foreseen  ReloadState = "foreseen" // it was a dry run
	Refused   ReloadState = "refused"  // everything goes on as it was
)

// NotTakenOver is the reason in Closed for clients that the new process should have gone on with. Its log says more.
const NotTakenOver = "not taken over"

// Finish fills in the sentence of a reload that has succeeded.
func (r *Reload) Finish() {
	r.State = Reloaded
	closed := "none closed"
	if n, why := reasons(r.Closed); n > 0 {
		closed = fmt.Sprintf("%s closed (%s)", thousands(n), why)
	}
	kept := thousands(r.Kept) + " connections"
	if r.Kept == 1 {
		kept = "1 connection"
	}
	r.Text = fmt.Sprintf("reloaded in %d ms: %s kept, %s", time.Duration(r.Took*float64(time.Second)).Milliseconds(), kept, closed)
}

// reasons lists why connections were closed, the most frequent first, with their numbers if there
// are several.
func reasons(closed map[string]int) (n int, text string) {
	why := slices.SortedFunc(maps.Keys(closed), func(a, b string) int {
		return cmp.Or(cmp.Compare(closed[b], closed[a]), strings.Compare(a, b))
	})
	for i, reason := range why {
		n += closed[reason]
		if len(why) > 1 {
			why[i] = thousands(closed[reason]) + " " + reason
		}
	}
	return n, strings.Join(why, ", ")
}

// thousands writes 14998 as 14,998.
func thousands(n int) string {
	text := strconv.Itoa(n)
	for i := len(text) - 3; i > 0; i -= 3 {
		text = text[:i] + "," + text[i:]
	}
	return text
}

// A Forecast is what a reload would do.
type Forecast struct {
	Version   string            `json:"version"` // of the program on the disk
	Method    ReloadMethod      `json:"method,omitempty"`
	Reason    string            `json:"reason,omitempty"` // why the method is not InPlace
	Services  []ServiceForecast `json:"services"`
	Opened    []string          `json:"opened,omitempty"`    // addresses that would be new
	Abandoned []string          `json:"abandoned,omitempty"` // addresses that nothing would listen at any more
	Warnings  []string          `json:"warnings,omitempty"`  // about drained services, and what would fail only later
}

// A ServiceForecast is what a reload would do to a service and its conversations.
type ServiceForecast struct {
	Name   string     `json:"name"`
	Type   string     `json:"type"`
	Change string     `json:"change,omitempty"` // new, removed
	Kept   int        `json:"kept"`             // conversations that go on
	Closed []Farewell `json:"closed,omitempty"`
}

// A Farewell is for conversations that a reload closes.
type Farewell struct {
	Count  int    `json:"count"`
	Code   int    `json:"code"` // of the close frame; 0 for HTTP requests
	Reason string `json:"reason"`
}

// A ReloadMethod is how a configuration takes effect.
type ReloadMethod string

// The methods.
const (
	InPlace ReloadMethod = "in-place" // within the running process
	Exec    ReloadMethod = "exec"     // the process executes the program on disk
)
