//go:build linux

package operations

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/kzfast/kzfast/e2e/harness"
)

// A prometheus is the real one, which scrapes the members of a rig.
type prometheus struct {
	*harness.Process
	t   *testing.T
	url string
}

// startPrometheus scrapes targets twice a second, with the alerts that we ship.
func startPrometheus(t *testing.T, r *harness.Rig, targets []string) *prometheus {
	t.Helper()
	program := harness.Installed(t, "prometheus", "prometheus")
	config := fmt.Sprintf("global: {scrape_interval: 500ms, evaluation_interval: 1s}\nrule_files: [%s]\nscrape_configs:\n"+
		"  - job_name: kzfast\n    static_configs: [{targets: [%s]}]\n", harness.Absolute(t, "../deploy/alerts.yml"), strings.Join(targets, ", "))
	file := filepath.Join(r.Dir, "prometheus.yml")
	if err := os.WriteFile(file, []byte(config), 0o600); err != nil {
		t.Fatal(err)
	}
	p := &prometheus{t: t, url: fmt.Sprintf("http://%s.200:%d", r.Network, harness.FreePort())}
	p.Process = harness.Start(t, r.Dir, "prometheus", nil, program, "--config.file="+file, "--storage.tsdb.path="+filepath.Join(r.Dir, "tsdb"),
		"--web.listen-address="+strings.TrimPrefix(p.url, "http://"), "--log.level=warn")
	harness.Eventually(t, harness.Patience, func() bool {
		res, err := http.Get(p.url + "/-/ready")
		if err != nil {
			return false
		}
		res.Body.Close()
		return res.StatusCode == http.StatusOK
	}, "Prometheus is not ready")
	return p
}

// ask calls the API, and fills in the data of its answer.
func (p *prometheus) ask(path string, data any) error {
	res, err := http.Get(p.url + "/api/v1/" + path)
	if err != nil {
		return err
	}
	defer res.Body.Close()
	answer := struct {
		Status, Error string
		Data          any
	}{Data: data}
	if err := json.NewDecoder(res.Body).Decode(&answer); err != nil {
		return err
	}
	if answer.Status != "success" {
		return fmt.Errorf("%s", answer.Error)
	}
	return nil
}

// query answers the values of an expression, "" for each series without a name.
func (p *prometheus) query(expr string) (values []string, err error) {
	var data struct {
		Result []struct{ Value [2]any }
	}
	err = p.ask("query?query="+url.QueryEscape(expr), &data)
	for _, s := range data.Result {
		values = append(values, s.Value[1].(string))
	}
	return values, err
}

// moved reports whether a metric was above 0 at any member since the start.
func (p *prometheus) moved(series string) bool {
	values, err := p.query("max(max_over_time(" + series + "[10m])) > 0")
	if err != nil {
		p.t.Errorf("%s: %v", series, err)
	}
	return len(values) > 0
}

// panels lists the expressions of a Grafana board with its variables filled in.
func panels(t *testing.T, file string) (list []string) {
	t.Helper()
	text, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	var board struct {
		Panels []struct {
			Targets []struct{ Expr string }
		}
	}
	if err := json.Unmarshal(text, &board); err != nil {
		t.Fatal(err)
	}
	for _, panel := range board.Panels {
		for _, target := range panel.Targets {
			list = append(list, strings.NewReplacer("$__rate_interval", "1m", "$job", ".*", "$instance", ".*").Replace(target.Expr))
		}
	}
	if len(list) == 0 {
		t.Fatalf("%s has no panels", file)
	}
	return list
}

// checkRules wants that Prometheus can evaluate every alert.
func (p *prometheus) checkRules() {
	p.t.Helper()
	var data struct {
		Groups []struct {
			Rules []struct{ Name, Health, LastError string }
		}
	}
	harness.Eventually(p.t, harness.Patience, func() bool {
		data.Groups = nil
		if err := p.ask("rules", &data); err != nil || len(data.Groups) == 0 {
			return false
		}
		for _, r := range data.Groups[0].Rules {
			if r.Health == "unknown" {
				return false
			}
		}
		return true
	}, "the alerts are not evaluated")
	for _, r := range data.Groups[0].Rules {
		if r.Health != "ok" {
			p.t.Errorf("alert %s: %s", r.Name, r.LastError)
		}
	}
}

// TestWithPrometheusAlerts has Prometheus's own tool try the alerts that we ship.
func TestWithPrometheusAlerts(t *testing.T) {
	t.Parallel()
	tool := harness.Installed(t, "promtool", "prometheus")
	for _, args := range [][]string{{"test", "rules", "alerts_test.yml"}, {"check", "config", "prometheus.yml"}} {
		cmd := exec.Command(tool, args...)
		cmd.Dir = "../deploy"
		harness.Output(t, cmd)
	}
}
