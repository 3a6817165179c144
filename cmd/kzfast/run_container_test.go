//go:build linux

package main

import (
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/spf13/cobra"

	"github.com/kzfast/kzfast/conf"
	"github.com/kzfast/kzfast/internal/certs"
	"github.com/kzfast/kzfast/internal/command/setup"
	"github.com/kzfast/kzfast/internal/gateway/check"
	"github.com/kzfast/kzfast/internal/testutil/freeport"
)

func TestContainerIsOperatedFromTheEnvironment(t *testing.T) {
	var checked atomic.Bool
	backend := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		checked.CompareAndSwap(false, r.RequestURI == "/up?a=1&b=2")
		_, _ = io.WriteString(w, strings.Repeat("text ", 1000))
	}))
	defer backend.Close()
	front, probes := "http://"+freeport.At(t, "127.0.0.1"), freeport.At(t, "127.0.0.1")
	s := newShell(t, "KZFAST_FRONT="+front, "KZFAST_BEHIND="+backend.URL, "KZFAST_PROBE_LISTEN="+probes, "KZFAST_LOG=json",
		"KZFAST_ACCESS_LOG=stdout", "KZFAST_HEALTH_CHECK=/up?a=1&b=2", "KZFAST_COMPRESSION=on")
	p, _ := s.start("", "run")
	get := func(url string) (status int, wasCompressed bool) {
		r, err := http.Get(url)
		if err != nil {
			return 0, false
		}
		_ = r.Body.Close()
		return r.StatusCode, r.Uncompressed
	}
	await := func(path string, want int) {
		eventually(t, path+" is "+http.StatusText(want), func() bool { got, _ := get("http://" + probes + path); return got == want })
	}
	for _, path := range []string{"/health", "/ready", "/metrics"} {
		await(path, http.StatusOK)
	}
	eventually(t, "the backend is checked", checked.Load)
	if status, wasCompressed := get(front + "/page"); status != http.StatusOK || !wasCompressed {
		t.Errorf("status %d, compressed: %v", status, wasCompressed)
	}
	p.waitFor(`"path":"/page"`)
	s.expect(0, "", "drain", "--force", "--wait")
	await("/ready", http.StatusServiceUnavailable)
}

// planFromFlags returns what a command line of run or new describes.
func planFromFlags(line string) (*setup.Plan, error) {
	var f newFlags
	cmd, p := new(cobra.Command), new(setup.Plan)
	f.add(cmd)
	if err := cmd.ParseFlags(strings.Fields(line)); err != nil {
		return nil, err
	}
	return p, f.complete(p)
}

func TestContainerFlagsReachTheConfigurationAsText(t *testing.T) {
	const odd = "<a>&${HOME}]]>"
	dir := t.TempDir()
	_, root, err := certs.Make(time.Now().Add(time.Hour), "ca.test")
	caFile, logFile := filepath.Join(dir, odd+".pem"), filepath.Join(dir, odd+".log")
	if err != nil || os.WriteFile(caFile, root, 0o600) != nil {
		t.Fatal("no CA file", err)
	}
	p, err := planFromFlags("--front https://gw.test/ --behind http://127.0.0.1:3000,/mq=mqtt --compression --probe-listen :9001 --health-check /up?" + odd +
		" --access-log " + logFile + " --access-log-format JSON --acme-directory https://ca.test/" + odd + " --acme-email a&${b}@example.com --acme-ca-file " + caFile)
	if err != nil {
		t.Fatal(err)
	}
	text, _ := p.Text()
	cfg, faults := conf.Parse("member.xml", []byte(text), conf.Options{})
	if len(faults) > 0 {
		t.Fatalf("%s\n%s", faults, text)
	}
	g := cfg.Gateway
	if g.AccessLog != logFile || !g.AccessLogJSON || g.Operators.Probe.Port != 9001 || !g.Operators.Metrics || cfg.Services[0].HTTPProxy.Upstream.Probe != "/up?"+odd {
		t.Errorf("%+v from\n%s", g, text)
	}
	o, faults := check.Obtaining(cfg)
	if len(faults) > 0 || o.Directory != "https://ca.test/"+odd || o.Email != "a&${b}@example.com" || o.Roots == nil || len(o.Hosts) != 1 {
		t.Errorf("%+v, %s from\n%s", o, faults, text)
	}
}

func TestContainerFlagsThatDoNotFit(t *testing.T) {
	t.Chdir(t.TempDir())
	for line, want := range map[string]string{
		"--probe-listen on":                                   "--probe-listen: \"on\" is not a listen address",
		"--probe-listen :70000":                               "not a listen address",
		"--probe-listen ${HOME}:9001":                         "not a listen address",
		"--probe-listen 8080 --front :8080":                   "taken by --front",
		"--probe-listen :80 --front example.com":              "taken by the redirect",
		"--probe-listen :3000 --behind http://127.0.0.1:3000": "taken by a backend",
		"--access-log true":                                   "write stdout",
		"--access-log .":                                      "is a directory",
		"--access-log a.log --files .":                        "clients could download",
		"--access-log-format xml":                             "text or json",
		"--health-check health":                               "such as /health",
		"--health-check /health --behind mqtt":                "http:// or ws:// backend",
		"--compression":                                       "http:// backend",
		"--acme-directory http://ca.test/":                    "not an https URL",
		"--acme-email nobody":                                 "not an email address",
		"--acme-ca-file missing.pem":                          "missing.pem",
		"--acme-email a@example.com --front :8080":            "no front uses TLS",
		"--acme-email a@example.com --front gw.test":          "no certificate for gw.test",
	} {
		if _, err := planFromFlags(line); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %q", line, err, want)
		}
	}
}

// A file may take such a variable as its own parameter.
func TestContainerVariablesDoNotDisplaceAFile(t *testing.T) {
	t.Parallel()
	for _, file := range []string{"KZFAST_CONFIG=site.xml", "GATEWAY_OPTS=-DGATEWAY_CONFIG=site.xml"} {
		s := newBareSite(t, file, "KZFAST_ACCESS_LOG=stdout", "KZFAST_COMPRESSION=gzip")
		s.configure("")
		s.start("", "run")
		s.mustBehave(asKzfastFile)
	}
	newShell(t, "KZFAST_CONFIG=site.xml").expect(exitUsage, "exclude each other", "run", "--compression")
}

func TestEmptyACMECAFileAsksOnlyForPEM(t *testing.T) {
	t.Parallel()
	file := filepath.Join(t.TempDir(), "ca.pem")
	if err := os.WriteFile(file, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	if _, err := planFromFlags("--acme-ca-file " + file); err == nil || !strings.Contains(err.Error(), "contains no certificate; name a PEM file") {
		t.Errorf("got %v", err)
	}
}
