//go:build linux

package webapp

import (
	"crypto/sha256"
	"fmt"
	"net/http"
	"strings"
	"sync"
	"testing"
)

// An Application is a client and what it needs on the server side.
type Application struct {
	run  func(*testing.T, *deployment)
	dist string   // directory of static files; empty for a page without content
	node []string // for each replica, the address of its MCP and Socket.IO servers

	handler http.Handler // of all requests, in place of the usual backend

	// want has a part of some values of a run that works, so that two runs cannot agree by failing alike.
	want map[string]string
}

// Observe runs the application on a route, through g or, if that is nil, directly. The keys of the result have the form
// "SIDE | STEP | FIELD", where SIDE is client, backend or metrics. Ports are replaced by names, as they vary between runs.
func (app Application) Observe(t *testing.T, route Route, g *Gateway) map[string]string {
	d := deploy(t, app, route, g)
	app.run(t, d)
	d.seen.mu.Lock()
	defer d.seen.mu.Unlock()
	values, names := make(map[string]string), strings.NewReplacer(d.names...)
	for key, value := range d.seen.values {
		values[key] = names.Replace(value)
	}
	return values
}

// Verify ends the test unless seen is the result of a run in which the application worked.
func (app Application) Verify(t *testing.T, seen map[string]string) {
	t.Helper()
	var faults []string
	for key, part := range app.want {
		if !strings.Contains(seen[key], part) {
			faults = append(faults, fmt.Sprintf("%s is %q, want %q in it", key, seen[key], part))
		}
	}
	for key, value := range seen {
		if strings.HasSuffix(key, "| error") {
			faults = append(faults, key+": "+value)
		}
	}
	if faults != nil {
		t.Fatalf("the application does not work in the run that others are compared with:\n%s", strings.Join(faults, "\n"))
	}
}

// A transcript holds the observations of one run.
type transcript struct {
	mu     sync.Mutex
	values map[string]string
}

// add records a value. Further values under one key are appended, so that a repeated request shows.
func (tr *transcript) add(side, step, field string, value any) {
	tr.mu.Lock()
	defer tr.mu.Unlock()
	key, text := side+" | "+step+" | "+field, fmt.Sprint(value)
	if len(text) > 16<<10 {
		text = fmt.Sprintf("%d bytes, SHA-256 %x", len(text), sha256.Sum256([]byte(text)))
	}
	if earlier, ok := tr.values[key]; ok {
		text = earlier + " and again " + text
	}
	tr.values[key] = text
}

func (tr *transcript) addHeader(side, step string, header http.Header) {
	for name, values := range header {
		tr.add(side, step, name, strings.Join(values, "\n"))
	}
}

func (tr *transcript) value(side, step, field string) string {
	tr.mu.Lock()
	defer tr.mu.Unlock()
	return tr.values[side+" | "+step+" | "+field]
}
