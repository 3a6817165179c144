//go:build linux

package security

import (
	"fmt"
	"net/http"
	"strings"
	"testing"
	"unicode/utf8"

	"github.com/kzfast/kzfast/e2e/harness"
	"github.com/kzfast/kzfast/e2e/harness/backend"
	"github.com/kzfast/kzfast/internal/testutil/accessmodel"
)

//ci:must-run // the access test reads paths and hosts as the real servers do
func TestWithTomcatReadings(t *testing.T) {
	t.Parallel()
	classpath, err := harness.SpringAdder() // Spring Boot embeds Tomcat
	if err != nil {
		t.Skip(err)
	}
	app, lenientPort := backend.NewApp(t), harness.Itoa(harness.FreePort())
	app.Serve(nil, "java", "-XX:TieredStopAtLevel=1", "-cp", classpath, backend.AppFile(t, "readings/Readings.java"), app.Host, app.Port, lenientPort)
	app.WaitFor("ready: Apache Tomcat/11.", 0, harness.Patience)
	address := app.Host + ":" + app.Port
	t.Run("model", func(t *testing.T) { confirmModel(t, accessmodel.Tomcat, address) })
	t.Run("model with escaped slashes", func(t *testing.T) { confirmModel(t, accessmodel.Tomcat, app.Host+":"+lenientPort) })
	t.Run("escape in a path parameter", func(t *testing.T) {
		site := newProtectedSite(t, address, accessmodel.Accept{Kind: accessmodel.HTTPProxy, Host: accessmodel.AnyHost, Path: "/admin/", Role: "admin"})
		site.wantRefused("app.test"+site.port, "/;%3F/admin/x", http.StatusUnauthorized)
	})
}

//ci:must-run
func TestWithDjangoReadings(t *testing.T) {
	t.Parallel()
	packages, err := harness.AppPackages()
	if err != nil {
		t.Skip(err)
	}
	app := backend.NewApp(t)
	app.Serve([]string{"PYTHONPATH=" + packages}, "python3", backend.AppFile(t, "readings/readings.py"), app.Host, app.Port)
	address := app.Host + ":" + app.Port
	t.Run("model", func(t *testing.T) { confirmModel(t, accessmodel.Django, address) })
	t.Run("escaped slash below a 403", func(t *testing.T) {
		site := newProtectedSite(t, address, accessmodel.Accept{Kind: accessmodel.Forbidden, Host: accessmodel.AnyHost, Path: "/admin/"})
		site.wantRefused("app.test"+site.port, "/admin%2Fx", http.StatusForbidden)
	})
	t.Run("another port in Host", func(t *testing.T) {
		site := newProtectedSite(t, address, accessmodel.Accept{Kind: accessmodel.HTTPProxy, Host: "admin.test", Path: "/", Role: "admin"})
		site.wantRefused("admin.test:1", "/admin/x", http.StatusUnauthorized)
	})
}

// A reading is what the programs in apps/readings respond with.
type reading struct{ view, host, path string }

func readingOf(res accessmodel.Response) (r reading, ok bool) {
	lines := strings.SplitN(res.Body, "\n", 3)
	if res.Status != http.StatusOK || len(lines) != 3 {
		return r, false
	}
	return reading{lines[0], lines[1], lines[2]}, true
}

func requestFor(host, target string, client accessmodel.Client) *accessmodel.Request {
	header := append(client.Credentials(), accessmodel.Field{Name: "Connection", Value: "close"})
	return &accessmodel.Request{Client: client, Version: accessmodel.HTTP11, Method: http.MethodGet, Host: host, Target: target, Header: header}
}

// confirmModel sends generated hosts and paths to a real server. What that refuses does not count, since a model may read more.
func confirmModel(t *testing.T, m accessmodel.Model, address string) {
	const wantServed = 2000
	served, wrong, isKnown := 0, 0, make(map[string]bool)
	for c := range accessmodel.Cases(accessmodel.Options{Port: 8000}, 100, 100) {
		for _, r := range c.Requests {
			if r.Host == "" || isKnown[r.Path()] {
				continue
			}
			isKnown[r.Path()] = true
			got, ok := readingOf(requestFor(r.Host, r.Path(), accessmodel.Client{}).Send(address))
			if !ok {
				continue
			}
			served++
			want := reading{"public", accessmodel.HostName(r.Host), escapeBrokenUTF8(m.Read(r.Path()))}
			if strings.HasPrefix(want.path, "/admin/") || m.SlashOptional && want.path == "/admin" {
				want.view = "admin"
			}
			if m.Name == accessmodel.Tomcat.Name { // which reports the name as it was sent, and compares it without case
				got.host = strings.TrimSuffix(strings.ToLower(got.host), ".")
			}
			if got != want {
				if t.Errorf("%s %s: the server reads %q, and the model %q", r.Host, r.Path(), got, want); wrong == 20 {
					t.FailNow()
				}
				wrong++
			}
		}
	}
	if t.Logf("the server has read %d of %d paths", served, len(isKnown)); served < wantServed {
		t.Errorf("that is fewer than %d", wantServed)
	}
}

// escapeBrokenUTF8 does what Django does to bytes that are no characters. Tomcat refuses them.
func escapeBrokenUTF8(path string) string {
	var b strings.Builder
	for len(path) > 0 {
		c, n := utf8.DecodeRuneInString(path)
		if c == utf8.RuneError && n == 1 {
			fmt.Fprintf(&b, "%%%02X", path[0])
		} else {
			b.WriteRune(c)
		}
		path = path[n:]
	}
	return b.String()
}

// A protectedSite is a real server behind a public accept for every host and path, and one accept with a rule.
type protectedSite struct {
	t      *testing.T
	lab    *accessmodel.Lab
	config *accessmodel.Config
	port   string // with its colon
}

func newProtectedSite(t *testing.T, address string, protected accessmodel.Accept) *protectedSite {
	protected.Name = "protected"
	public := &accessmodel.Accept{Name: "public", Kind: accessmodel.HTTPProxy, Host: accessmodel.AnyHost, Path: "/"}
	c := &accessmodel.Config{Port: harness.FreePort(), Accepts: []*accessmodel.Accept{public, &protected}}
	s := &protectedSite{t: t, lab: accessmodel.NewLab(t, c.Port), config: c, port: ":" + harness.Itoa(c.Port)}
	s.lab.Backend = address
	return s
}

// wantRefused checks that the server takes a request for one of its protected page, and that the gateway refuses it. The
// controls are a public page, and the same request by a user who may see the page.
func (s *protectedSite) wantRefused(host, target string, status int) {
	t, nobody := s.t, accessmodel.Client{}
	protected := reading{"admin", accessmodel.HostName(host), "/admin/x"}
	if got, _ := readingOf(requestFor(host, target, nobody).Send(s.lab.Backend)); got != protected {
		t.Fatalf("without a gateway, the server reads %q, want %q", got, protected)
	}
	results := s.lab.Run(t, accessmodel.Case{Config: s.config, Requests: []*accessmodel.Request{
		requestFor(host, target, nobody), requestFor("app.test"+s.port, "/x", nobody), requestFor(host, target, accessmodel.Client{User: "root"}),
	}}, harness.AccessStarter(t, harness.Kzfast(t)))
	if results[0].Response.Status != status {
		t.Errorf("want %d:\n%s", status, results[0])
	}
	if got, _ := readingOf(results[1].Response); got.view != "public" {
		t.Errorf("want the public page:\n%s", results[1])
	}
	if got, _ := readingOf(results[2].Response); status == http.StatusUnauthorized && got != protected {
		t.Errorf("want the protected page:\n%s", results[2])
	}
}
