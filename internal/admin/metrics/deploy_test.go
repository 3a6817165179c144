package metrics

import (
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
)

func read(t *testing.T, file string) string {
	t.Helper()
	text, err := os.ReadFile("../../../" + file)
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

var metricName = regexp.MustCompile(`gateway_[a-z_]+[a-z]`)

// What we ship for Prometheus and Grafana asks for metrics that there are.
func TestShippedQueries(t *testing.T) {
	for _, file := range []string{"deploy/alerts.yml", "deploy/alerts_test.yml", "deploy/grafana.json", "docs/operating.md"} {
		for _, name := range metricName.FindAllString(read(t, file), -1) {
			base := strings.TrimSuffix(name, "_bucket")
			if !slices.ContainsFunc(All, func(m *Metric) bool { return m.Name == base && (base == name || m.Type == Histogram) }) {
				t.Errorf("%s: there is no metric %s", file, name)
			}
		}
	}
}

// Every alert has its chapter for whoever is on call, and every chapter its alert.
func TestRunbooks(t *testing.T) {
	alerts, guide := read(t, "deploy/alerts.yml"), read(t, "docs/operating.md")
	var names []string
	for _, m := range regexp.MustCompile(`(?s)- alert: (\w+)\n.*?\n {10}runbook: (\S+)`).FindAllStringSubmatch(alerts, -1) {
		names = append(names, m[1])
		if !strings.HasSuffix(m[2], "/docs/operating.md#"+strings.ToLower(m[1])) {
			t.Errorf("runbook of %s: %s", m[1], m[2])
		}
	}
	var chapters []string
	for _, m := range regexp.MustCompile(`(?m)^## (\w+)$`).FindAllStringSubmatch(guide, -1) {
		chapters = append(chapters, m[1])
	}
	if len(names) == 0 || !slices.Equal(names, chapters) {
		t.Errorf("alerts %v, chapters %v", names, chapters)
	}
}
