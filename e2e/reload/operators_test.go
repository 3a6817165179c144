//go:build linux

package reload

import (
	"bufio"
	"crypto/tls"
	"fmt"
	"io"
	"net/http"
	"net/http/cookiejar"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/kzfast/kzfast/e2e/harness"
)

// What operators and Prometheus see of a member is the same after a reload, and what operators
// have changed stays so.
func TestReloadUnderOperators(t *testing.T) { harness.BothWays(t, testReloadUnderOperators) }

func testReloadUnderOperators(t *testing.T) {
	r := harness.NewRig(t, 1)
	probes, secure := harness.FreePort(), harness.FreePort()
	store, _ := harness.MakeCertificate(t, r.Members[0].IP)
	root := t.TempDir()
	if err := os.WriteFile(filepath.Join(root, "page.html"), []byte("a page"), 0o600); err != nil {
		t.Fatal(err)
	}
	m := r.Run(0, fmt.Sprintf("<kz:gateway><kz:probe.listen>127.0.0.1:%d</kz:probe.listen><kz:probe.metrics>enabled</kz:probe.metrics></kz:gateway>", probes)+
		"<security><keystore>"+harness.Elements("type", "PEM", "file", store)+"</keystore></security>"+
		harness.Svc("echo", "echo", "ws", "/echo", "", "")+harness.Svc("other", "echo", "ws", "/other", "", "")+
		fmt.Sprintf("<service><name>files</name><accept>https://{ip}:%d/</accept><type>directory</type><properties><directory>file://%s</directory></properties></service>", secure, root))
	socket := &harness.Operator{Client: m.AdminSocket(), T: t, Base: "http://member/api/v1/"}

	// A browser comes in by an invitation, and stays.
	var invitation struct{ URL string }
	socket.Request("POST token {}", &invitation)
	jar, err := cookiejar.New(nil)
	if err != nil {
		t.Fatal(err)
	}
	browser := &harness.Operator{Client: &http.Client{Jar: jar}, T: t, Base: ""}
	browser.Request("GET "+invitation.URL, nil)
	page, _, _ := strings.Cut(invitation.URL, "?")
	browser.Base = page + "api/v1/"

	socket.Request("POST services/other/stop", nil)
	socket.Request(`PUT levels {"logger": "engine", "level": "debug", "ttl": "1h"}`, nil)
	socket.Request(`POST members/self/drain {"force": true}`, nil)
	type seen struct {
		Members []struct {
			State          string
			Started, Since time.Time
		}
	}
	var before, after seen
	var levels map[string]string
	var events struct {
		Items []struct {
			Seq, Count int
			Kind, Text string
		}
	}
	refused := func(path string) {
		t.Helper()
		if c, err := harness.Open(harness.Plain, m.Addr(), "ws://"+m.Addr()+path); err == nil {
			c.Close()
			t.Errorf("%s takes clients", path)
		}
	}
	harness.Eventually(t, harness.Patience, func() bool {
		c, err := harness.Open(harness.Plain, m.Addr(), m.URI())
		if err == nil {
			c.Close()
		}
		return err != nil
	}, "the member is not draining")
	browser.Request("GET events", &events)
	known := len(events.Items)
	socket.Request("GET cluster", &before)

	pages := visitPages(t, fmt.Sprintf("https://%s:%d/page.html", m.IP, secure))
	counters := countersAt(t, probes)
	for range 2 {
		m.Reload()
		now := countersAt(t, probes)
		for series, was := range counters {
			if is, there := now[series]; !there || is < was {
				t.Errorf("%s is %v (%t), was %v", series, is, there, was)
			}
		}
		counters = now
	}
	if n := pages(); n == 0 {
		t.Error("no page was read")
	}

	browser.Request("GET me", nil)
	reloads := 0
	harness.Holds(harness.Patience, func() bool {
		browser.Request("GET events", &events)
		reloads = 0
		for _, e := range events.Items[min(known, len(events.Items)):] {
			reloads += max(e.Count, 1) // equal events within a second are merged
		}
		return reloads >= 2
	})
	if reloads != 2 || events.Items[0].Seq != 1 || events.Items[known].Kind != "config.reloaded" {
		t.Errorf("%d events are %+v", known, events.Items)
	}
	socket.Request("GET cluster", &after)
	if a, b := after.Members[0], before.Members[0]; a.State != "draining" || !a.Started.Equal(b.Started) || !a.Since.Equal(b.Since) {
		t.Errorf("the member is %+v, was %+v", a, b)
	}
	if socket.Request("GET levels", &levels); levels["engine"] != "debug" || levels[""] != "info" {
		t.Errorf("levels %v", levels)
	}
	refused("/echo")
	socket.Request("POST members/self/undrain {}", nil)
	refused("/other")
	c, err := harness.Open(harness.Plain, m.Addr(), m.URI())
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	socket.Request("POST services/other/start", nil)
	if c, err = harness.Open(harness.Plain, m.Addr(), "ws://"+m.Addr()+"/other"); err != nil {
		t.Fatal(err)
	}
	c.Close()
}

// countersAt reads all counters of the gateway, without those of the Go runtime.
func countersAt(t *testing.T, port int) map[string]float64 {
	t.Helper()
	r, err := http.Get(fmt.Sprintf("http://127.0.0.1:%d/metrics", port))
	if err != nil {
		t.Fatal(err)
	}
	defer r.Body.Close()
	values := make(map[string]float64)
	for lines := bufio.NewScanner(r.Body); lines.Scan(); {
		series, text, _ := strings.Cut(lines.Text(), " ")
		if at := strings.LastIndex(lines.Text(), "} "); at > 0 {
			series, text = lines.Text()[:at+1], lines.Text()[at+2:]
		}
		name, _, _ := strings.Cut(series, "{")
		if !strings.HasPrefix(name, "gateway_") || !strings.HasSuffix(name, "_total") && !strings.HasSuffix(name, "_count") && !strings.HasSuffix(name, "_bucket") {
			continue
		}
		v, err := strconv.ParseFloat(text, 64)
		if err != nil {
			t.Fatalf("%q: %v", lines.Text(), err)
		}
		values[series] = v
	}
	if len(values) < 50 {
		t.Fatalf("%d counters", len(values))
	}
	return values
}

// visitPages reads a page over one connection of HTTP/2 after the other, as long as that lasts. Each
// request has to be answered. end ends this and gives their number.
func visitPages(t *testing.T, uri string) (end func() int) {
	client := &http.Client{Transport: &http.Transport{ForceAttemptHTTP2: true, TLSClientConfig: &tls.Config{InsecureSkipVerify: true}}, Timeout: harness.Patience}
	stop, pages := make(chan struct{}), make(chan int)
	go func() {
		n := 0
		defer func() { pages <- n }()
		for {
			select {
			case <-stop:
				return
			default:
			}
			r, err := client.Post(uri, "text/plain", strings.NewReader("")) // which no client repeats by itself
			if err != nil {
				t.Errorf("page %d: %v", n, err)
				return
			}
			_, _ = io.Copy(io.Discard, r.Body)
			r.Body.Close()
			if r.ProtoMajor == 2 {
				n++
			}
			time.Sleep(time.Millisecond)
		}
	}()
	return func() int {
		defer client.CloseIdleConnections()
		close(stop)
		return <-pages
	}
}
