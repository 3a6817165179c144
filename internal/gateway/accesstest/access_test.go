package accesstest

import (
	"context"
	"flag"
	"log/slog"
	"os"
	"testing"

	"github.com/kzfast/kzfast/conf"
	"github.com/kzfast/kzfast/internal/gateway"
	"github.com/kzfast/kzfast/internal/gateway/check"
	"github.com/kzfast/kzfast/internal/testutil/accessmodel"
	"github.com/kzfast/kzfast/internal/testutil/freeport"
	"github.com/kzfast/kzfast/internal/testutil/testkit"
)

var (
	seed     = flag.Uint64("seed", 1, "selects the cases of TestAccessAtLength")
	cases    = flag.Int("cases", 300, "how many configurations TestAccessAtLength tries")
	examples = flag.Int("examples", 2, "how many findings of each effect to show")
)

func TestAccess(t *testing.T) { testCases(t, 0, 25, 60) }

//ci:sequential
func TestAccessAtLength(t *testing.T) {
	testkit.Slow(t)
	testCases(t, *seed, *cases, 120)
}

func testCases(t *testing.T, seed uint64, n, requests int) {
	o := accessmodel.Options{Port: freeport.New(t), Seed: seed}
	lab := accessmodel.NewLab(t, o.Port)
	explainer := newExplainer(t, lab, o.Port)
	var findings []accessmodel.Finding
	sent, arrived := 0, make(map[accessmodel.Carrier]int)
	for c := range accessmodel.Cases(o, n, requests) {
		observations := lab.Run(t, c, explainer.start)
		explainer.compare(observations)
		findings = append(findings, accessmodel.Judge(observations...)...)
		for _, o := range observations {
			sent++
			arrived[o.Request.Carrier] += len(o.Arrivals)
		}
	}
	explainer.report()
	t.Logf("%d requests; arrived: %v", sent, arrived)
	for carrier, count := range arrived {
		if count == 0 {
			t.Errorf("no %s has arrived, so none was judged", carrier)
		}
	}
	if len(findings) > 0 {
		t.Errorf("%d findings:\n%s", len(findings), accessmodel.Report(findings, *examples))
	}
}

func FuzzAccess(f *testing.F) {
	// Few requests keep a failing input short. With fewer, starting gateways would take most of the time.
	const requests = 16
	for config, requests := range accessmodel.Recipes(2, 8, requests) {
		f.Add(config, requests)
	}
	o := accessmodel.Options{Port: freeport.New(f)}
	lab := accessmodel.NewLab(f, o.Port)
	f.Fuzz(func(t *testing.T, configRecipe, requestRecipe []byte) {
		c := accessmodel.NewCase(o, configRecipe, requestRecipe, requests)
		if findings := accessmodel.Judge(lab.Run(t, c, inProcess(t))...); len(findings) > 0 {
			t.Error(accessmodel.Report(findings, *examples))
		}
	})
}

// inProcess runs the gateway in the test's process.
func inProcess(t *testing.T) accessmodel.Starter {
	return func(file string) (stop func()) {
		cfg, faults := check.Load(file, conf.Options{})
		if cfg == nil {
			t.Fatalf("configuration refused: %v\n%s", faults, testkit.Must(os.ReadFile(file)))
		}
		g, err := gateway.New(cfg, gateway.Options{Logger: slog.New(slog.DiscardHandler)})
		if err == nil {
			err = g.Start(context.Background())
		}
		if err != nil {
			t.Fatalf("%v\n%s", err, testkit.Must(os.ReadFile(file)))
		}
		return func() {
			ctx, cancel := context.WithTimeout(context.Background(), testkit.Patience)
			defer cancel()
			if err := g.Stop(ctx); err != nil {
				t.Errorf("stop: %v", err)
			}
		}
	}
}
