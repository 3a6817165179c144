//go:build linux

package compatibility

import (
	"fmt"
	"maps"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/kzfast/kzfast/e2e/harness"
	"github.com/kzfast/kzfast/e2e/harness/webapp"
)

// A version is a release or, if that is nil, the working tree.
type version struct{ *harness.Release }

var tree version

func (v version) String() string {
	if v == tree {
		return "tree"
	}
	return v.Commit
}

func (v version) gateway(t *testing.T) string {
	if v == tree {
		return harness.Kzfast(t)
	}
	return v.Program(t)
}

func (v version) root(t *testing.T) string {
	if v == tree {
		return ".."
	}
	return v.Source(t)
}

// A memo computes each value once. A test that fails or is skipped meanwhile leaves the value to the next test.
type memo[K comparable, V any] struct{ entries sync.Map }

func (m *memo[K, V]) get(key K, compute func() V) V {
	type entry struct {
		sync.Mutex
		value *V
	}
	stored, _ := m.entries.LoadOrStore(key, new(entry))
	e := stored.(*entry)
	e.Lock()
	defer e.Unlock()
	if e.value == nil {
		e.value = new(compute())
	}
	return *e.value
}

func jsProgram(t *testing.T, v version) webapp.LibraryProgram { return webapp.JSProgram(t, v.root(t)) }

var goPrograms memo[version, webapp.LibraryProgram]

// goProgram builds a program, so a test calls it for each of its versions before t.Parallel.
func goProgram(t *testing.T, v version) webapp.LibraryProgram {
	return goPrograms.get(v, func() webapp.LibraryProgram { return webapp.GoProgram(t, v.String(), v.root(t)) })
}

// A mix is the version of the gateway and that of the client library.
type mix struct{ gateway, library version }

// An observer runs the scenarios of one application. It belongs to the test that outlasts these runs.
type observer struct {
	byLibrary map[version]webapp.Application
}

func newObserver(t *testing.T, app *application, libraries ...version) observer {
	o := observer{make(map[version]webapp.Application)}
	var shared webapp.Application
	if app.program == nil {
		shared = app.make(t)
	}
	for _, v := range libraries {
		if o.byLibrary[v] = shared; app.program != nil {
			o.byLibrary[v] = webapp.Library(app.program(t, v))
		}
	}
	return o
}

type observation struct {
	appScenario
	mix
}

// releaseResults has the observations that involve only releases. Those of the tree are not kept, so a repeated test repeats them.
var releaseResults memo[observation, results]

// observe returns the results of a scenario.
func (o observer) observe(t *testing.T, s appScenario, m mix) results {
	if m.gateway == tree || m.library == tree {
		return o.run(t, s, m)
	}
	return releaseResults.get(observation{s, m}, func() results { return o.run(t, s, m) })
}

func (o observer) run(t *testing.T, s appScenario, m mix) results {
	g := &webapp.Gateway{Program: m.gateway.gateway(t), Options: s.setup.options, File: s.setup.file}
	if m.gateway != tree {
		g.Defaults = "1.5" // which the tree has without being asked
	}
	if !s.app.isIrregular {
		g.Metrics = documentedMetrics(t, version{harness.Latest})
	}
	app := o.byLibrary[m.library]
	seen, found := app.Observe(t, s.route, g), make(results)
	if latest := (version{harness.Latest}); m == (mix{latest, latest}) {
		app.Verify(t, seen)
	}
	for key, value := range seen {
		found[key] = []string{stable(key, value)}
	}
	if *logResults {
		var text strings.Builder
		for _, key := range slices.Sorted(maps.Keys(found)) {
			fmt.Fprintf(&text, "%s => %.300q\n", key, found[key][0])
		}
		t.Logf("gateway %v, library %v:\n%s", m.gateway, m.library, &text)
	}
	return found
}

var (
	metricRow    = regexp.MustCompile("(?m)^\\| `(gateway_\\w+)` \\|")
	metricSuffix = regexp.MustCompile(`_(count|sum)$`)
	metricLists  memo[version, map[string]bool]
)

// documentedMetrics returns a function that reports whether v has a metric. A metric that it lacks is new, and breaks nothing.
func documentedMetrics(t *testing.T, v version) func(name string) bool {
	names := metricLists.get(v, func() map[string]bool {
		names := make(map[string]bool)
		for _, m := range metricRow.FindAllSubmatch(harness.ReadFile(t, filepath.Join(v.root(t), "docs/reference/metrics.md")), -1) {
			names[string(m[1])] = true
		}
		if len(names) < 100 {
			t.Fatalf("found only %d metrics of %v", len(names), v)
		}
		return names
	})
	return func(name string) bool { return names[name] || names[metricSuffix.ReplaceAllString(name, "")] }
}

// randomParts has, for the keys that match a pattern, the part of the value that differs from run to run.
var randomParts = []struct{ key, part *regexp.Regexp }{
	{regexp.MustCompile(`\| (Date|Expires)$`), regexp.MustCompile(`\w{3}, \d\d \w{3} \d{4} [\d:]{8} GMT`)},
	{regexp.MustCompile(`\| Via$`), volatile["Via"]},
	{regexp.MustCompile(`\| (body|error|ids|Last-Event-Id)$`), regexp.MustCompile(`kz\.[\w.-]+`)},
	{regexp.MustCompile(`/rooms/.* \| Kz-(Move|Session)$`), regexp.MustCompile(`\w{6,}`)},
}

func stable(key, value string) string {
	for _, r := range randomParts {
		if r.key.MatchString(key) {
			value = r.part.ReplaceAllString(value, "*")
		}
	}
	return value
}
