package run

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestLoadTestTable(t *testing.T) {
	r := &loadReport{cases: loadCases(20000, 1), failover: sampleFailover().NoBackend}
	r.Machine.Versions = []string{"nginx: nginx/1.2.3"}
	r.Samples = []Sample{costing("messages", own, 1, 10), costing("messages", "nginx", 1, 20), costing("messages", twin, 1, 9.8), {Workload: "TLS", Server: "nginx", Error: "no ssl module"}}
	var out strings.Builder
	if err := r.write(&out); err != nil {
		t.Errorf("a peer's failure fails the run: %v", err)
	}
	wantAll(t, strings.Join(strings.Fields(out.String()), " "), "| kzfast | nginx 1.2.3 | control | |-", "20 µs (0.50×) | 1.02× |", "idle connection, of 15,000",
		"3,000 clients back in 0.80 s", "HAProxy is not installed", "FAILED: TLS, nginx: no ssl module")

	r.failover, r.Samples = clusterStorms{}, []Sample{{Workload: "failover", Server: own, Error: "not back"}}
	if r.write(&out) == nil {
		t.Error("kzfast's failure does not fail the run")
	}
}

func TestLoadsFitTheFileLimit(t *testing.T) {
	for _, files := range []int{1024, 4096, 20000, 1 << 20} {
		for _, c := range append(loadCases(files, 1), loadCases(files, 10)...) {
			need := c.load.Conns
			if c.role == Proxy {
				need *= 2
			}
			if need < 1 || need > min(files*8/10, maxIdle) {
				t.Errorf("%s needs %d of %d files", c.name, need, files)
			}
		}
	}
}

func TestPeerIsFoundInSbin(t *testing.T) {
	prefix := t.TempDir()
	want := filepath.Join(prefix, "sbin", "nginx")
	os.Mkdir(filepath.Dir(want), 0o755)
	os.WriteFile(want, nil, 0o755)
	t.Setenv("PATH", filepath.Join(prefix, "bin"))
	if got, missing := findInstalled("nginx"), findInstalled("haproxy"); got != want || missing != "" {
		t.Errorf("got %q and %q, want %q and none", got, missing, want)
	}
}
