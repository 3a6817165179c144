//go:build linux

package main

import (
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/kzfast/kzfast/conf"
	"github.com/kzfast/kzfast/internal/admin/api"
	"github.com/kzfast/kzfast/internal/testutil/freeport"
	"github.com/kzfast/kzfast/internal/testutil/testkit"
)

// wantAnswer runs the first command that the troubleshooting guide names for a symptom.
func (s *guardedSite) wantAnswer(symptom, pattern string) {
	s.t.Helper()
	guide := string(testkit.Must(os.ReadFile("../../docs/operating.md")))
	m := regexp.MustCompile(`(?m)^\| ` + symptom + ".*?`kzfast (.*?)`").FindStringSubmatch(guide)
	if m == nil {
		s.t.Fatalf("the guide names no command for %q", symptom)
	}
	if out := s.expect(0, "", strings.Fields(strings.ReplaceAll(m[1], "FILE", "site.xml"))...); !regexp.MustCompile(pattern).MatchString(out) {
		s.t.Errorf("%s: the output of kzfast %s does not match %s:\n%s", symptom, m[1], pattern, out)
	}
}

func TestGuideAnswersSurprisingConfigurations(t *testing.T) {
	t.Parallel()
	s := newGuardedSite(t)
	s.configure("<accept>http://127.0.0.1:{port}/ws</accept><connect>http://{app}</connect><connect>http://127.0.0.1:{other}</connect><type>http.proxy</type>")
	s.wantAnswer("The backend gets `/room`", `<connect>http://\S+/ws</connect> to keep it`)
	s.wantAnswer("Only the first backend", "<kz:connect.policy>round-robin<")
	s.start("", "-config", "site.xml")
	s.wantAnswer("An unexpected timeout", `default +service s0/properties/kz:response.timeout +60 s`)
	if out := s.expect(0, "", "config", "--set") + s.expect(0, "", "config", "-o", "json"); strings.Contains(out, "kz:response.timeout") {
		t.Errorf("defaults are listed:\n%s", out)
	}
}

// It is not parallel: a program cannot be executed while a forked child still has it open for writing.
func TestFailedRequestsAreCountedByCause(t *testing.T) {
	app := freeport.NewServer(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/slow" {
			<-r.Context().Done()
		}
		if r.URL.Path == "/garbled" {
			conn, _, _ := http.NewResponseController(w).Hijack()
			_, _ = conn.Write([]byte("not HTTP\r\n\r\n"))
			_ = conn.Close()
			return
		}
		w.WriteHeader(http.StatusServiceUnavailable)
	}))
	t.Cleanup(app.Close)
	const web, dead = "://127.0.0.1:{port}", "127.0.0.1:{other}"
	to := func(backend, service string) string { return strings.ReplaceAll(service, "{app}", backend) }
	s := newGuardedSite(t)
	s.configure(
		to(dead, httpProxyXML("http"+web+"/dead", "/", "")),
		to(dead, webSocketProxyXML("ws"+web+"/ws", "/", "")),
		to(app.Listener.Addr().String(), httpProxyXML("http"+web+"/slow", "/slow", "<properties><kz:response.timeout>50 ms</kz:response.timeout></properties>")),
		to(app.Listener.Addr().String(), httpProxyXML("http"+web+"/busy", "/", "")),
		httpProxyXML("http"+web+"/login", "/", to(dead, needsSSO)),
		httpProxyXML("http"+web+"/well", "/admin", ""),
		to(app.Listener.Addr().String(), httpProxyXML("http"+web+"/garbled", "/garbled", "")),
	)
	s.install(s.dir)
	s.start("", "-config", "site.xml")
	for range 120 {
		s.getsThrough(s.places.Replace("http" + web + "/dead"))
	}
	for _, url := range []string{"ws%s/ws", "http%s/slow", "http%s/busy", "http%s/login", "http%s/well", "ws%s/well", "http%s/garbled"} {
		s.getsThrough(s.places.Replace(fmt.Sprintf(url, web)))
	}
	s.expect(0, "", "reload")

	want := map[string]uint64{"s0 502 refused": 120, "s1 502 refused": 1, "s2 504 timeout": 1, "s3 503 passed_on": 1, "s4 503 login": 1, "s6 502 other": 1}
	total := uint64(125)
	read := func(command string, into any) {
		if err := json.Unmarshal(testkit.Must(s.command(command, "-o", "json").Output()), into); err != nil {
			t.Fatal(err)
		}
	}
	isCounted := func() bool {
		var services api.List[api.Service]
		var cluster api.Cluster
		read("services", &services)
		read("members", &cluster)
		got, figures := make(map[string]uint64), cluster.Members[0].Figures
		for _, service := range services.Items {
			for _, f := range service.Failures {
				got[fmt.Sprint(service.Name, " ", f.Status, " ", f.Cause)] = f.Count
				if strings.HasPrefix(f.Text, "no response") != (f.Cause == "refused" || f.Cause == "timeout") {
					t.Errorf("cause %s has the text %q", f.Cause, f.Text)
				}
			}
		}
		t.Log(got, figures.ServerErrorsTotal, figures.NewSessionsTotal)
		return maps.Equal(got, want) && figures.ServerErrorsTotal == total && figures.NewSessionsTotal == 1
	}
	testkit.Eventually(t, "the failures are counted", isCounted)
	s.wantAnswer("502", `s0 +502 +120 .*connection refused`)
	s.wantAnswer("503", `s4 +503 +1 .*login`)
	s.wantAnswer("504", `s2 +504 +1 `)
	if out := string(testkit.Must(s.command("services").Output())); strings.Contains(out, "CAUSE") {
		t.Errorf("standard output has a second table:\n%s", out)
	}

	s.install(s.dir) // a new program turns the reload into an upgrade
	s.expect(0, "", "reload")
	s.getsThrough(s.places.Replace("http" + web + "/dead"))
	s.getsThrough(s.places.Replace("http" + web + "/busy"))
	s.expect(0, "", "reload")
	total += 2
	want = map[string]uint64{
		"s0 502 before_upgrade": 120, "s1 502 before_upgrade": 1, "s2 504 before_upgrade": 1, "s3 503 before_upgrade": 1,
		"s4 503 before_upgrade": 1, "s6 502 before_upgrade": 1, "s0 502 refused": 1, "s3 503 passed_on": 1,
	}
	testkit.Eventually(t, "earlier failures blame no backend", isCounted)
}

func TestAnyHostIsRedirectedToHTTPS(t *testing.T) {
	t.Parallel()
	s := newGuardedSite(t)
	s.configure("<accept>http://0.0.0.0:{port}/</accept><type>http.redirect</type><properties><location>https://*/</location><kz:keep.path>on</kz:keep.path></properties>")
	s.start("", "-config", "site.xml")
	for _, host := range []string{"a.example", "www.b.test", "[::1]"} {
		for _, body := range []string{"", "text"} {
			req := testkit.Must(http.NewRequestWithContext(t.Context(), http.MethodPost, s.places.Replace("http://"+host+":{port}/x?y"), strings.NewReader(body)))
			resp := testkit.Must(s.via.RoundTrip(req))
			_ = resp.Body.Close()
			if got := resp.Header.Get("Location"); resp.StatusCode != http.StatusPermanentRedirect || got != "https://"+host+"/x?y" {
				t.Errorf("%s with body %q: %d to %s", host, body, resp.StatusCode, got)
			}
		}
	}
}

func TestTypesPrintsAndWritesTheSchema(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "schema")
	testkit.Must(output(newTypes(), "--schema-dir", dir))
	for name, want := range conf.Schema() {
		if testkit.Must(output(newTypes(), "--schema", name)) != want || string(testkit.Must(os.ReadFile(filepath.Join(dir, name)))) != want {
			t.Errorf("%s is not the schema", name)
		}
	}
	if _, err := output(newTypes(), "--schema", "other"); err == nil || !strings.Contains(err.Error(), conf.SchemaFile) {
		t.Errorf("got %v, want the known names", err)
	}
}
