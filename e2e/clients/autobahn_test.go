//go:build linux

package clients

import (
	"cmp"
	"encoding/json"
	"flag"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"github.com/kzfast/kzfast/e2e/harness"
)

var autobahn = flag.Bool("autobahn", false, "run the Autobahn test suite; make autobahn does it")

// autobahnParts are the cases of the suite, in parts that run side by side.
var autobahnParts = [][]string{
	{"1.*", "2.*", "3.*", "4.*", "5.*", "6.*", "7.*", "9.*", "10.*", "12.1.*", "12.2.*"},
	{"12.3.*", "12.4.*", "12.5.*"},
	{"13.1.*", "13.2.*", "13.3.*", "13.4.*"},
	{"13.5.*", "13.6.*", "13.7.*"},
}

// autobahnResults are the cases and groups of cases whose result is another
// than OK, and why.
var autobahnResults = map[string]string{
	"7.1.6":  "INFORMATIONAL", // a close right behind a long message: RFC 6455 leaves open whether its echo still comes
	"7.13.1": "INFORMATIONAL", // close code 5000: RFC 6455 §7.4.2 says nothing of codes above 4999
	"7.13.2": "INFORMATIONAL", // close code 65535: the same
	"13.3":   "UNIMPLEMENTED", // the client wants a window of 512 bytes. Our compressor has 32 KiB only and declines, see [wsproto.AcceptDeflate]
	"13.5":   "UNIMPLEMENTED", // the same, without context takeover
}

// wstest is the suite's command; its packages lie in the folder given first.
const wstest = `import site, sys
site.addsitedir(sys.argv.pop(1))
from autobahntestsuite.wstest import run
run()`

// TestAutobahn lets the fuzzing client of the Autobahn test suite judge the echo
// service, with compression.
func TestAutobahn(t *testing.T) {
	if !*autobahn {
		t.Skip("the Autobahn test suite runs by make autobahn")
	}
	t.Setenv("PYENV_VERSION", "2.7") // the suite is written in Python 2
	*harness.Install = true
	packages, err := harness.PipInstall("python2.7", "autobahn/requirements.txt")
	if err != nil {
		t.Skip(err)
	}
	for _, sends := range []string{"auto", "forced-batch", "forced-ring"} {
		t.Run(sends, func(t *testing.T) { runAutobahn(t, packages, sends) })
	}
}

// runAutobahn runs the suite against a gateway in one send mode. The forced modes get the short form.
func runAutobahn(t *testing.T, packages, sends string) {
	f := harness.NewFleet(t, harness.FleetSpec{
		Members: 1, Env: []string{"KZFAST_SENDS=" + sends},
		Echo: []harness.Setting{{Name: "kz:ws.compression", Text: "enabled"}, {Name: "ws.maximum.message.size", Text: "16m"}},
	})
	f.Start()
	m := f.Members[0]
	parts := autobahnParts
	if testing.Short() || sends != "auto" { // without large messages and compression, which take minutes
		parts = [][]string{{"1.*", "2.*", "3.*", "4.*", "5.*", "6.*", "7.*", "10.*"}}
	}
	var all sync.WaitGroup
	reports := make([]string, len(parts))
	for i, cases := range parts {
		reports[i] = filepath.Join(f.Dir, "report"+harness.Itoa(i))
		spec, err := json.Marshal(map[string]any{
			"outdir": reports[i], "cases": cases, "exclude-cases": []string{}, "exclude-agent-cases": struct{}{},
			"servers": []any{map[string]string{"agent": "kzfast", "url": m.URI()}},
		})
		if err != nil {
			t.Fatal(err)
		}
		file := reports[i] + ".json"
		if err := os.WriteFile(file, spec, 0o600); err != nil {
			t.Fatal(err)
		}
		p := harness.Start(t, f.Dir, "wstest"+harness.Itoa(i), nil, "python2.7", "-c", wstest, packages, "-m", "fuzzingclient", "-s", file)
		all.Go(func() { <-p.Done })
	}
	all.Wait()
	for _, dir := range reports {
		judge(t, filepath.Join(dir, "index.json"))
	}
}

// judge holds a report of the suite to autobahnResults.
func judge(t *testing.T, report string) {
	t.Helper()
	text, err := os.ReadFile(report)
	if err != nil {
		t.Fatal(err)
	}
	var agents map[string]map[string]struct {
		Behavior, BehaviorClose, ReportFile string
	}
	if err := json.Unmarshal(text, &agents); err != nil {
		t.Fatal(err)
	}
	for id, got := range agents["kzfast"] {
		t.Run(id, func(t *testing.T) {
			group := id[:strings.LastIndexByte(id, '.')]
			want := cmp.Or(autobahnResults[id], autobahnResults[group], "OK")
			if got.Behavior != want || got.BehaviorClose != "OK" && got.BehaviorClose != want {
				t.Errorf("%s, close %s, want %s; see %s", got.Behavior, got.BehaviorClose, want, got.ReportFile)
			}
		})
	}
}
