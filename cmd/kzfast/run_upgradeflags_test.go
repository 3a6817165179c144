//go:build linux

package main

import (
	"bufio"
	"io"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/kzfast/kzfast/conf"
	"github.com/kzfast/kzfast/internal/testutil/freeport"
)

func TestPagesMethodsLimitsOtherOrigins(t *testing.T) {
	t.Parallel()
	const friend = "https://friend.test"
	s := runNamedSite(t, "--files . --behind /api=BACKEND --pages "+friend+" --pages-methods get --pages-methods POST")
	s.mustGet(200, "GET", "/index.html", friend)
	s.mustGet(200, "POST", "/api/x", friend)
	s.mustGet(403, "DELETE", "/api/x", friend)
	s.mustGet(403, "HEAD", "/index.html", friend)
}

func TestLocationPathsChoosesThePrefixOfARedirect(t *testing.T) {
	t.Parallel()
	backend := freeport.NewServer(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Location", "http://"+r.Host+"/login")
	}))
	t.Cleanup(backend.Close)
	for mode, want := range map[string]string{"": "/login", "back-end": "/app/login"} {
		front := "http://" + freeport.At(t, "127.0.0.1")
		newShell(t, "KZFAST_LOCATION_PATHS="+mode).start("", "run", "--front", front+"/app/", "--behind", backend.URL+"/")
		resp, _ := fetch(t, http.DefaultTransport, front+"/app/x", "Via", "1.1 balancer")
		if got := resp.Header.Get("Location"); got != front+want {
			t.Errorf("with %q: got %s, want %s", mode, got, front+want)
		}
	}
}

func TestGraceCredentialsChoosesWhatAReturnRepeats(t *testing.T) {
	t.Parallel()
	for credentials, wantRequests := range map[string]int64{"": 2, "none": 1, "cookie:id,header:X-User": 1} {
		var requests atomic.Int64
		backend := freeport.NewServer(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			requests.Add(1)
			w.Header().Set("Content-Type", "text/event-stream")
			_, _ = io.WriteString(w, "data: a\n\ndata: b\n\n")
		}))
		t.Cleanup(backend.Close)
		front := "http://" + freeport.At(t, "127.0.0.1")
		newShell(t, "KZFAST_GRACE_CREDENTIALS="+credentials).start("", "run", "--front", front, "--behind", backend.URL, "--grace", "10m")
		_, events := fetch(t, http.DefaultTransport, front, "Accept", "text/event-stream", "Cookie", "id=1; session=old")
		id := ""
		for lines := bufio.NewScanner(strings.NewReader(events)); !strings.HasPrefix(id, "id: ") && lines.Scan(); {
			id = lines.Text()
		}
		fetch(t, http.DefaultTransport, front, "Accept", "text/event-stream", "Cookie", "id=1; session=new", "Last-Event-ID", strings.TrimPrefix(id, "id: "))
		if got := requests.Load(); got != wantRequests {
			t.Errorf("with %q, the backend gets %d requests, want %d", credentials, got, wantRequests)
		}
	}
}

func TestUpgradeFlagsReachEveryServiceThatTheyConcern(t *testing.T) {
	t.Parallel()
	const flags = "--behind /a/=http://a:1/,/b=ws://b:1 --sticky --dns-retention 30s --grace 1m --grace-credentials query:t --location-paths public"
	text, err := newShell(t).command(strings.Fields("new - " + flags)...).Output()
	cfg, faults := conf.Parse("member.xml", text, conf.Options{})
	if err != nil || len(faults) > 0 {
		t.Fatalf("%v %s\n%s", err, faults, text)
	}
	for _, s := range cfg.Services {
		var upstream conf.Upstream
		if s.Proxy != nil {
			upstream = s.Proxy.Upstream
		} else if upstream = s.HTTPProxy.Upstream; conf.Word(s.HTTPProxy.LocationPaths) != "public" {
			t.Errorf("%s lacks --location-paths in\n%s", s.Name, text)
		}
		if params := s.ResumeOptions().Credentials.Params; upstream.DNSRetention != 30*time.Second || len(params) != 1 {
			t.Errorf("%s has the retention %v and the credentials %v in\n%s", s.Name, upstream.DNSRetention, params, text)
		}
	}
}

func TestUpgradeFlagsThatDoNotFit(t *testing.T) {
	t.Parallel()
	for line, want := range map[string]string{
		"--behind http://a --grace-credentials none":                     "--grace-credentials: only a client that resumes",
		"--behind http://a --grace 1m --grace-credentials sid":           "a list such as cookie:sid",
		"--behind http://a --pages-methods GET":                          "--pages-methods: it limits",
		"--behind ws://a --pages https://b.test --pages-methods GET":     "--pages-methods: it limits",
		"--behind http://a --pages https://b.test --pages-methods FETCH": `"FETCH" is not a method`,
		"--behind ws://a --location-paths public":                        "--location-paths: only the redirects",
		"--behind http://a --location-paths mine":                        "back-end",
		"--behind http://a --dns-retention 0":                            "add --sticky",
		"--behind http://a --sticky --dns-retention 11m":                 "from 0 to 10 min",
	} {
		if _, err := planFromFlags(line); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %q", line, err, want)
		}
	}
}
