package main

import (
	"flag"
	"fmt"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

var allRestricted = flag.Bool("all-restricted", false, "run every quick test of the packages in TestFilesAndSocketsWhereWeShip")

// systemTests select, in each package, the tests whose system calls a sandbox or a file system can refuse.
var systemTests = map[string]string{
	"engine":                     "Listen|ReusePort|Send[Ff]ile|Ring|Splice|UnixSocket|KeepAlive|Parking",
	"internal/service/download":  ".",
	"internal/service/directory": "Loop|Lookups|Links|ChangesShow|BySendfile|ReplacedFile|LargeFile",
}

// TestFilesAndSocketsWhereWeShip runs those tests as a service with every restriction of our unit, and on overlayfs.
func TestFilesAndSocketsWhereWeShip(t *testing.T) {
	artefact(t, "*_"+here.processor+".deb") // the machine mounts the release
	m, programs := newNetwork(t).boot("restricted")[0], t.TempDir()
	m.run("useradd --system kzfast; mkdir /opt/tests /overlay; test $(stat --file-system --format=%T /overlay) = overlayfs")
	unit, err := os.ReadFile("../deploy/kzfast.service")
	if err != nil {
		t.Fatal(err)
	}
	// Only the lines that say how the service is run are replaced.
	unit = regexp.MustCompile(`(?m)^(Type|Exec\w+|Restart\w*|Timeout\w+|RuntimeDirectory\w*)=.*\n`).ReplaceAll(unit, nil)
	for pkg, tests := range systemTests {
		if *allRestricted {
			tests = "."
		}
		name := path.Base(pkg)
		program := filepath.Join(programs, name)
		run(t, "go", "-C", "..", "test", "-c", "-vet=off", "-trimpath", "-ldflags=-s -w", "-o", program, "./"+pkg)
		command := fmt.Sprintf("/opt/tests/%s -test.short -test.v -test.timeout=%v -test.run '%s'", name, patience, tests)
		service := fmt.Sprintf("[Service]\nType=oneshot\nExecStart=%s\nStandardOutput=file:/root/%s.log\n", command, name)
		if err := os.WriteFile(program+".service", []byte(strings.Replace(string(unit), "\n[Service]\n", "\n"+service, 1)), 0o644); err != nil {
			t.Fatal(err)
		}
		m.copy(program, "/opt/tests/"+name)
		m.copy(program+".service", "/etc/systemd/system/"+name+".service")
		m.run("chmod 755 /opt/tests/" + name)
		for place, script := range map[string]string{
			"unit":      fmt.Sprintf("trap 'cat %[1]s.log' EXIT; systemctl start %[1]s.service", name),
			"overlayfs": "TMPDIR=/overlay " + command,
		} {
			t.Run(name+"/"+place, func(t *testing.T) {
				t.Parallel()
				out, err := m.try(script)
				if err != nil || !strings.Contains(out, "--- PASS") {
					t.Errorf("%v\n%s", err, regexp.MustCompile(`(?m)^\s*(===|--- PASS).*\n`).ReplaceAllString(out, ""))
				}
				if name == "directory" && place == "unit" && !strings.Contains(out, "--- SKIP: TestLoopReadsFilesThatTheMemoryLacks") {
					t.Error("loops read files under the unit: its restrictions are not in effect, or platforms.md names a limit that is gone")
				}
				t.Logf("%d passed and %d skipped", strings.Count(out, "--- PASS"), strings.Count(out, "--- SKIP"))
			})
		}
	}
}
