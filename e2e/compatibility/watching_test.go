//go:build linux

package compatibility

import (
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/kzfast/kzfast/e2e/harness"
)

// Dashboards and alerts find every metric of the latest release, with its type and labels.
func TestReleasesMetrics(t *testing.T) {
	t.Parallel()
	is := metricsIn(t, "..")
	was := metricsIn(t, harness.Latest.Source(t))
	if len(was) < 50 {
		t.Errorf("%s has %d metrics only", harness.Latest.Commit, len(was))
	}
	for name, words := range was {
		for _, w := range words {
			if !slices.Contains(is[name], w) {
				t.Errorf("%s was %v in %s and is %v", name, words, harness.Latest.Commit, is[name])
			}
		}
	}
}

// metricsIn reads type and labels of each metric in the metrics.md of a source tree, which a test keeps equal to the code.
func metricsIn(t *testing.T, source string) map[string][]string {
	t.Helper()
	all := make(map[string][]string)
	for _, row := range regexp.MustCompile("(?m)^\\| `(\\w+)` \\| (\\w+) \\| ([^|]*) \\|").FindAllStringSubmatch(string(harness.ReadFile(t, filepath.Join(source, "docs/reference/metrics.md"))), -1) {
		all[row[1]] = append([]string{row[2]}, strings.Split(row[3], ", ")...)
	}
	return all
}

// What collects logs finds the same lines, each with the fields that it had, in the log and in
// the access log.
func TestReleasesLog(t *testing.T) {
	t.Parallel()
	was, is := logOf(t, harness.Latest.Program(t)), logOf(t, harness.Kzfast(t))
	if len(was) < 50 {
		t.Errorf("the log of %s has %d fields only", harness.Latest.Commit, len(was))
	}
	for _, field := range slices.Sorted(maps.Keys(was)) {
		if !is[field] {
			t.Errorf("the log has no more %s, as that of %s", field, harness.Latest.Commit)
		}
	}
}

// varying are the words of a message that are others each time.
var varying = regexp.MustCompile(`\S*\d\S*`)

// logOf has a gateway serve a client and end, and lists the fields of each line that it logged.
func logOf(t *testing.T, program string) map[string]bool {
	t.Helper()
	settings := harness.Elements("kz:access.log", "stdout", "kz:access.log.format", "json")
	config, addr := harness.EchoAlone(t)
	text := strings.NewReplacer("<gateway-config ", `<gateway-config xmlns:kz="urn:kzfast:config:1" `, "</gateway-config>",
		"<kz:gateway>"+settings+"</kz:gateway></gateway-config>").Replace(string(harness.ReadFile(t, config)))
	if err := os.WriteFile(config, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	p := harness.Start(t, filepath.Dir(config), "gateway", nil, program, "-config", config, "-log", "json")
	p.WaitFor(harness.Started, 0, harness.Patience)
	c, err := harness.Open(harness.Plain, addr, "ws://"+addr+"/echo")
	if err != nil {
		t.Fatal(err)
	}
	if err := c.Echo("hello"); err != nil {
		t.Error(err)
	}
	c.Close()
	if res, err := http.Get("http://" + addr + "/nothing"); err == nil {
		res.Body.Close()
	}
	p.WaitFor(`"msg":"session"`, 0, harness.Patience)
	p.Signal(syscall.SIGTERM)
	p.Exit(harness.Patience)
	all := make(map[string]bool)
	for line := range strings.Lines(p.Text(0)) {
		var said map[string]any
		if err := json.Unmarshal([]byte(line), &said); err != nil {
			t.Fatalf("%v: %s", err, line)
		}
		name := varying.ReplaceAllString(fmt.Sprint(said["msg"]), "#")
		for field, value := range said {
			if all[name+" "+field] = true; field == "event" {
				all[fmt.Sprint(name, " event ", value)] = true
			}
		}
	}
	return all
}
