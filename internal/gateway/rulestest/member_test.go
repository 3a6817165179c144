package rulestest

import (
	"context"
	"io"
	"log/slog"
	"net"
	"net/http"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"github.com/kzfast/kzfast/conf"
	"github.com/kzfast/kzfast/internal/admin/api"
	"github.com/kzfast/kzfast/internal/gateway"
	"github.com/kzfast/kzfast/internal/gateway/check"
	"github.com/kzfast/kzfast/internal/logs"
	"github.com/kzfast/kzfast/internal/testutil/testkit"
	"github.com/kzfast/kzfast/internal/util/resolver"
)

// A member is a running gateway, as its operator sees it. No other file touches the gateway's Go API.
type member struct {
	t         testing.TB
	dir       string
	gateway   *gateway.Gateway
	admin     http.Client
	log       testkit.Log // JSON
	accessLog testkit.Log // JSON
	report    api.Reload  // of the last reload
	settings  string      // further children of kz:gateway, for the next reload
}

// startMember runs a gateway until the test ends. body is what the root element of its configuration contains.
func startMember(t testing.TB, body string) *member {
	t.Helper()
	return startResolvingMember(t, body, nil)
}

// startResolvingMember is startMember with a resolver for the names of backends.
func startResolvingMember(t testing.TB, body string, names *resolver.Resolver) *member {
	t.Helper()
	m := &member{t: t, dir: tempDir(t)}
	m.admin.Transport = &http.Transport{DisableCompression: true, DialContext: func(ctx context.Context, _, _ string) (net.Conn, error) {
		return new(net.Dialer).DialContext(ctx, "unix", m.socket())
	}}
	log, access := m.loggers()
	g, err := gateway.New(m.load(body), gateway.Options{Logger: log, Access: access, Resolver: names, Reloaded: func(r api.Reload) { m.report = r }})
	if err == nil {
		err = g.Start(context.Background())
	}
	if err != nil {
		t.Fatal(err)
	}
	m.gateway = g
	t.Cleanup(m.stop)
	return m
}

func (m *member) socket() string { return filepath.Join(m.dir, "admin.sock") }

func (m *member) loggers() (log *slog.Logger, access *logs.AccessLog) {
	return slog.New(slog.NewJSONHandler(&m.log, nil)), logs.NewAccessLog(&m.accessLog, true)
}

func (m *member) load(body string) *conf.Config {
	m.t.Helper()
	settings := element("kz:gateway", element("kz:loops", "2"), element("kz:admin.socket", m.socket()),
		element("kz:drain.linger", "1 ms"), element("kz:balance.port-mapping", "allowed"), m.settings)
	text := `<gateway-config xmlns="http://xmlns.kaazing.org/2016/06/gateway" xmlns:kz="urn:kzfast:config:1">` + settings + body + "</gateway-config>"
	cfg, faults := check.Load(writeFile(m.t, m.dir, "member.xml", text), conf.Options{})
	if cfg == nil {
		m.t.Fatalf("configuration refused: %v\n%s", faults, text)
	}
	return cfg
}

// reload returns the number of connections that the reload reports as closed.
func (m *member) reload(body string) (closed int) {
	m.t.Helper()
	log, access := m.loggers()
	next, err := m.gateway.Prepare(m.load(body), log, access)
	if err != nil {
		m.t.Fatal(err)
	}
	g, err := next.Commit(m.report.Number + 1)
	if err != nil {
		m.t.Fatal(err)
	}
	m.gateway = g
	for _, n := range m.report.Closed {
		closed += n
	}
	return closed
}

func (m *member) stop() {
	if m.t.Failed() {
		tail := func(text string) string { return text[max(len(text)-2000, 0):] }
		m.t.Logf("the log ends with:\n%s\nthe access log ends with:\n%s", tail(m.log.String()), tail(m.accessLog.String()))
	}
	m.admin.CloseIdleConnections()
	ctx, cancel := context.WithTimeout(context.Background(), testkit.Patience)
	defer cancel()
	if err := m.gateway.Stop(ctx); err != nil {
		m.t.Errorf("stop: %v", err)
	}
	m.gateway = nil // package testing keeps a finished test's cleanups, and with them a megabyte for each cell
}

// call sends a request to the admin API, and returns the body of a successful response.
func (m *member) call(method, target, body string) string {
	m.t.Helper()
	res, err := testkit.RetryIfStalled(m.t, func() (*http.Response, error) {
		req := testkit.Must(http.NewRequest(method, "http://kzfast"+target, strings.NewReader(body)))
		req.Header.Set("X-Requested-With", "kzfast")
		return m.admin.Do(req)
	})
	if err != nil {
		m.t.Fatal(err)
	}
	defer res.Body.Close()
	text, err := io.ReadAll(res.Body)
	if err != nil || res.StatusCode/100 != 2 {
		m.t.Fatalf("%s %s: %s, %v: %s", method, target, res.Status, err, text)
	}
	return string(text)
}

// metric returns the sum of the samples whose name and labels contain all of parts.
func (m *member) metric(parts ...string) (sum float64) {
	m.t.Helper()
	for line := range strings.Lines(m.call("GET", "/metrics", "")) {
		if !strings.HasPrefix(line, "#") && containsAll(line, parts...) {
			value, _ := strconv.ParseFloat(strings.TrimSpace(line[strings.LastIndexByte(line, ' '):]), 64)
			sum += value
		}
	}
	return sum
}

// drain begins an operator's drain. With the deadline "0s" it closes no session.
func (m *member) drain(deadline string) {
	m.t.Helper()
	m.call("POST", "/api/v1/members/self/drain", `{"force":true,"deadline":"`+deadline+`"}`)
}

func (m *member) awaitLog(message string) {
	m.t.Helper()
	await(m.t, "the log says "+message, func() bool { return strings.Contains(m.log.String(), `"msg":"`+message+`"`) })
}

func containsAll(text string, parts ...string) bool {
	for _, part := range parts {
		if !strings.Contains(text, part) {
			return false
		}
	}
	return true
}

// element returns an XML element, or nothing if it would be empty.
func element(name string, content ...string) string {
	text := strings.Join(content, "")
	if text == "" {
		return ""
	}
	return "<" + name + ">" + text + "</" + name + ">"
}
