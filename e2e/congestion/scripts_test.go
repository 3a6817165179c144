//go:build linux

package congestion

import (
	"cmp"
	"flag"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/kzfast/kzfast/e2e/harness"
	"github.com/kzfast/kzfast/internal/testutil/integrity"
)

var (
	seed       = flag.Uint64("seed", 1, "seed of the scripts")
	scripts    = flag.Int("scripts", 20*batchSize, "number of scripts")
	pathFlag   = flag.String("path", "", "run only scripts on these paths, separated by commas")
	actionFlag = flag.String("action", "", "run only scripts with these operator's actions, separated by commas")
	only       = flag.Int("only", -1, "run only the script with this number, and keep the gateways' logs if it fails")
	width      = flag.Int("width", 8, "number of batches that run side by side")
)

// The control: the ledger asks for nothing that a direct connection does not give.
//
//ci:slow // in the gate, the simulation covers this
func TestDirectConnectionsPassTheLedger(t *testing.T) {
	var list []*script
	for number := range 6 * batchSize {
		list = append(list, generateDirect(*seed, number))
	}
	r := runner{width: *width, report: func(t *testing.T, l *ledger, findings []finding) {
		if len(findings) > 0 {
			t.Errorf("%s\n%v", headline(findings), l)
		}
	}}
	r.run(t, list)
}

//ci:slow // in the gate, the simulation covers this
func TestScripts(t *testing.T) {
	harness.Kzfast(t)
	list := selectScripts(*scripts, func(s *script) bool {
		return isListed(s.path.name, *pathFlag) && isListed(string(s.action), *actionFlag)
	})
	if *only >= 0 {
		list = []*script{generate(*seed, *only)}
	}
	if len(list) == 0 {
		t.Fatalf("no script has -path %q and -action %q", *pathFlag, *actionFlag)
	}
	counts := make(tally)
	r := runner{width: *width, report: func(batch *testing.T, l *ledger, findings []finding) {
		counts.add(l, findings)
		reporter := t
		if *only >= 0 {
			reporter = batch // whose failure prints and keeps the logs
		}
		if len(findings) > 0 {
			marker := integrity.MarkIf(slices.ContainsFunc(findings, finding.isDataLoss))
			reporter.Errorf("%s%s\n%v", marker, headline(findings), l)
		} else if *only >= 0 {
			reporter.Log(l)
		}
	}}
	r.run(t, list)
	t.Logf("findings by path and rule; to repeat a script, use -seed %d -only N\n%v", *seed, counts)
}

// selectScripts returns the first n scripts that are wanted, or fewer if those are too rare.
func selectScripts(n int, isWanted func(*script) bool) (list []*script) {
	for number := 0; len(list) < n && number < 1000*(len(list)+2); number++ {
		if s := generate(*seed, number); isWanted(s) {
			list = append(list, s)
		}
	}
	return list
}

func isListed(name, list string) bool {
	return list == "" || slices.Contains(strings.Split(list, ","), name)
}

func headline(findings []finding) string {
	var parts []string
	for _, f := range findings {
		parts = append(parts, fmt.Sprintf("%s: %s", f.rule, f.detail))
	}
	return strings.Join(parts, "; ")
}

// A tally counts scripts and findings by the name of their path.
type tally map[string]*pathTally

type pathTally struct {
	scripts, failed int
	byRule          map[rule]int
}

func (t tally) add(l *ledger, findings []finding) {
	p := cmp.Or(t[l.path.name], &pathTally{byRule: make(map[rule]int)})
	t[l.path.name] = p
	p.scripts++
	p.failed += min(len(findings), 1)
	for _, f := range findings {
		p.byRule[f.rule]++
	}
}

func (t tally) String() string {
	var b strings.Builder
	for _, name := range slices.Sorted(maps.Keys(t)) {
		p := t[name]
		fmt.Fprintf(&b, "%-10s %4d of %4d scripts failed", name, p.failed, p.scripts)
		for _, r := range slices.Sorted(maps.Keys(p.byRule)) {
			fmt.Fprintf(&b, ", %s %d", r, p.byRule[r])
		}
		b.WriteByte('\n')
	}
	return b.String()
}
