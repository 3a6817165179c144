//go:build linux

// Package streams checks how TCP streams end, as real programs see it. Each story runs directly, through HAProxy, through
// the latest release and through the working tree, and must end no worse in the working tree than on the other routes.
package streams

import (
	"flag"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/kzfast/kzfast/e2e/harness"
)

var (
	sample = flag.Bool("sample", false, "run only the stories of the gate")
	width  = flag.Int("width", 24, "the `number` of runs at a time")
)

func TestMain(m *testing.M) { harness.Main(m.Run) }

// debianPackages names the package of each program, apart from those of PostgreSQL.
var debianPackages = map[string]string{
	"curl":          "curl",
	"git":           "git",
	"haproxy":       "haproxy",
	"logger":        "bsdutils",
	"mariadbd":      "mariadb-server-core",
	"mosquitto":     "mosquitto",
	"mosquitto_pub": "mosquitto-clients",
	"mosquitto_sub": "mosquitto-clients",
	"nc.openbsd":    "netcat-openbsd",
	"node":          "nodejs",
	"redis-cli":     "redis-tools",
	"redis-server":  "redis-server",
	"scp":           "openssh-client",
	"ssh":           "openssh-client",
	"ssh-keygen":    "openssh-client",
	"sshd":          "openssh-server",
	"websocketd":    "websocketd",
}

// A suite has what all runs share.
type suite struct {
	paths     map[string]string // of the programs, by name
	postgres  *postgres
	mariaDB   string // its address
	tunnelKey string
	slots     chan struct{} // has an element for each run in progress
	stalls    *atomic.Int64 // the times when the machine was too busy to keep the pace of a chatty peer
}

func newSuite(t *testing.T) *suite {
	s := &suite{paths: findPrograms(t), slots: make(chan struct{}, *width)}
	harness.Need(t, harness.NodeModules)

	// The builds come first, so that no story competes with the compiler.
	harness.Latest.Program(t)
	harness.Kzfast(t)

	s.tunnelKey = harness.ClusterKey(t)
	s.postgres = startPostgres(t, s.paths)
	s.mariaDB = startMariaDB(t, s.paths)
	s.stalls = harness.CountStalls(t.Context(), chatInterval)
	return s
}

// findPrograms returns the path of each program, or skips the test with the packages that are missing.
func findPrograms(t *testing.T) map[string]string {
	paths := make(map[string]string)
	var missing []string
	for name, pkg := range debianPackages {
		path, err := harness.Find(name, pkg)
		if err != nil {
			missing = append(missing, pkg)
		}
		paths[name] = path
	}
	for _, name := range []string{"initdb", "postgres", "psql"} {
		versions, _ := filepath.Glob("/usr/lib/postgresql/*/bin/" + name)
		if len(versions) == 0 {
			missing = append(missing, "postgresql")
			continue
		}
		paths[name] = slices.Max(versions)
	}
	if len(missing) > 0 {
		slices.Sort(missing)
		t.Skipf("programs are not installed: apt install %s", strings.Join(slices.Compact(missing), " "))
	}
	return paths
}
