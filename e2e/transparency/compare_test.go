//go:build linux

package transparency

import (
	"crypto/sha256"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/kzfast/kzfast/e2e/harness"
)

// An application is a client and what it needs on the server side.
type application struct {
	run  func(*testing.T, *deployment)
	dist string   // directory of static files
	node []string // for each replica, the address of its MCP and Socket.IO servers

	// want has a part of some values of a direct run, so that two runs cannot agree by failing alike.
	want map[string]string
}

// A transcript holds the observations of one run. Keys have the form "SIDE | STEP | FIELD", where SIDE is client or backend.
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

// A difference is an observation that the gateway changed. A missing value is empty.
type difference struct {
	route, key, direct, gateway string
	options                     option
}

func (d difference) String() string {
	return fmt.Sprintf("%s\n\tdirect:  %.600q\n\tgateway: %.600q", d.key, d.direct, d.gateway)
}

// observe runs the application and returns its transcript, without the port that varies between runs.
func (app application) observe(t *testing.T, d *deployment) map[string]string {
	app.run(t, d)
	d.seen.mu.Lock()
	defer d.seen.mu.Unlock()
	values := make(map[string]string)
	for key, value := range d.seen.values {
		values[key] = strings.ReplaceAll(value, ".test:"+d.port, ".test:PORT")
	}
	return values
}

// baseline observes the application without a gateway.
func (app application) baseline(t *testing.T, route string) map[string]string {
	direct := app.observe(t, deploy(t, app, route, nil))
	for key, part := range app.want {
		if !strings.Contains(direct[key], part) {
			t.Errorf("without a gateway, %s is %q, want %q in it", key, direct[key], part)
		}
	}
	for key, value := range direct {
		if strings.HasSuffix(key, "| error") {
			t.Errorf("without a gateway, %s: %s", key, value)
		}
	}
	if t.Failed() {
		t.FailNow()
	}
	return direct
}

// faults observes the application through a gateway, and returns the differences from direct that are not allowed.
func (app application) faults(t *testing.T, direct map[string]string, route string, g gateway) []difference {
	through := app.observe(t, deploy(t, app, route, &g))
	both := maps.Clone(direct)
	maps.Copy(both, through)
	var faults []difference
	for _, key := range slices.Sorted(maps.Keys(both)) {
		d := difference{route, key, direct[key], through[key], g.options}
		if d.direct != d.gateway && !slices.ContainsFunc(allowed, d.isCoveredBy) {
			faults = append(faults, d)
		}
	}
	return faults
}

// checkTransparency compares the application on every route and with every setup.
func (app application) checkTransparency(t *testing.T) {
	for _, route := range routes {
		t.Run(route, func(t *testing.T) {
			t.Parallel()
			direct := app.baseline(t, route)
			for _, setup := range setups {
				t.Run(setup.name, func(t *testing.T) {
					for _, fault := range app.faults(t, direct, route, gateway{harness.Kzfast(t), setup.options}) {
						t.Error(fault)
					}
				})
			}
		})
	}
}

// A knownFault is a fault of release 1.3.0: with the options, the value of key contains symptom.
type knownFault struct {
	options      option
	key, symptom string
}

// checkFindsFaults shows that the comparison fails on release 1.3.0, which writes its own configuration, for the known reasons.
func (app application) checkFindsFaults(t *testing.T, known ...knownFault) {
	program, direct := harness.Release130.Program(t), app.baseline(t, plain)
	found := make(map[option][]difference)
	for _, k := range known {
		if found[k.options] == nil {
			found[k.options] = app.faults(t, direct, plain, gateway{program, k.options})
		}
		i := slices.IndexFunc(found[k.options], func(d difference) bool { return d.key == k.key && strings.Contains(d.gateway, k.symptom) })
		if i < 0 {
			t.Errorf("%s: no fault with %q among %v", k.key, k.symptom, found[k.options])
			continue
		}
		t.Log(found[k.options][i])
	}
}
