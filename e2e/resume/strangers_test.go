//go:build linux

package resume

import (
	"bufio"
	"fmt"
	"io"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/kzfast/kzfast/client"
	"github.com/kzfast/kzfast/e2e/harness"
)

const loginCookie = "who=9f3a7c1e5b2d8046"

// A loggingProxy renews the login cookie in every request, and keeps the latest accepted return with all its headers.
type loggingProxy struct {
	http.Transport
	requests   atomic.Int64
	lastReturn atomic.Pointer[http.Request]
}

func (p *loggingProxy) RoundTrip(req *http.Request) (*http.Response, error) {
	req = req.Clone(req.Context())
	req.Header.Set("Cookie", fmt.Sprint(loginCookie, p.requests.Add(1)-1))
	res, err := p.Transport.RoundTrip(req)
	if err == nil && res.StatusCode == http.StatusOK && req.Method == http.MethodGet {
		p.lastReturn.Store(req)
	}
	return res, err
}

// atEveryStage calls try with each member's address: at first, after a reload, and after an upgrade.
func (s *site) atEveryStage(try func(address string)) {
	owner := s.Members[0]
	for _, step := range []func(){func() {}, func() { owner.Reload() }, func() { owner.ReplaceProgram(); owner.Reload() }} {
		step()
		for _, m := range s.Members {
			try(m.Addr())
		}
	}
}

// get requests target from the member at address. header has names and values in turn.
func (s *site) get(address, target string, header ...string) *http.Response {
	s.t.Helper()
	req, _ := http.NewRequestWithContext(s.t.Context(), http.MethodGet, "http://"+address+target, nil)
	req.Host, req.Close = s.network.addr, true
	for i := 0; i < len(header); i += 2 {
		req.Header.Set(header[i], header[i+1])
	}
	res, err := http.DefaultTransport.RoundTrip(req)
	if err != nil {
		s.t.Fatal(err)
	}
	s.t.Cleanup(func() { res.Body.Close() })
	return res
}

func TestStrangerWithALoggedReturnGetsNothing(t *testing.T) {
	t.Parallel()
	const count = 100
	s, start := newSite(t), make(chan struct{})
	s.proxyTo(func(w http.ResponseWriter, req *http.Request) { sendRecords(w, req, count, false, start) })
	proxy := new(loggingProxy)
	readTo, isWhole := s.records(&client.Transport{Base: proxy, Silence: -1}), make(chan bool, 1)
	readTo(1)
	go func() { defer close(isWhole); isWhole <- readTo(count) }()
	s.network.reset()
	harness.Eventually(t, harness.Patience, func() bool { return proxy.lastReturn.Load() != nil }, "no return with a renewed cookie")
	logged := proxy.lastReturn.Load()
	secret, offset, _ := strings.Cut(logged.Header.Get("Kz-Session"), " ")
	s.atEveryStage(func(address string) {
		for _, session := range []string{"", secret + " " + offset, secret + " 0", secret + " cancel", secret + " ack " + offset} {
			for _, proof := range []string{"", logged.Header.Get("Kz-Proof")} {
				res := s.get(address, logged.URL.RequestURI(), "Kz-Session", session, "Kz-Proof", proof, "Cookie", loginCookie+"0")
				if res.StatusCode != http.StatusGone && res.StatusCode != http.StatusServiceUnavailable {
					t.Errorf("%q with the proof %q got %s", session, proof, res.Status)
				}
			}
		}
	})
	if proxy.lastReturn.Load() != logged {
		t.Error("the client has lost its connection")
	}
	resumed := s.returns("resumed")
	s.network.leadTo(s.Members[1])
	s.network.reset()
	harness.Eventually(t, harness.Patience, func() bool { return s.returns("resumed") > resumed }, "no return after the upgrade")
	if close(start); !<-isWhole {
		t.Error("the stream is incomplete")
	}
}

func TestStrangerWithAnEventIDGetsNothing(t *testing.T) {
	t.Parallel()
	s, events := newSite(t), make(chan string, 1)
	s.proxyTo(func(w http.ResponseWriter, req *http.Request) {
		if !strings.Contains(req.Header.Get("Cookie"), loginCookie) {
			w.WriteHeader(http.StatusUnauthorized)
			return
		}
		w.Header().Set("Content-Type", "text/event-stream")
		for text := "first"; text != ""; {
			io.WriteString(w, "data: "+text+"\n\n")
			http.NewResponseController(w).Flush()
			select {
			case text = <-events:
			case <-req.Context().Done():
				return
			}
		}
	})
	next := func(lines *bufio.Reader, want string) (id string) {
		if n, err := fmt.Fscanf(lines, "data: "+want+"\nid: %s\n\n", &id); n != 1 {
			t.Fatalf("no event %q: %v", want, err)
		}
		return id
	}
	lines := bufio.NewReader(s.get(s.Members[0].Addr(), "/", "Accept", "text/event-stream", "Cookie", loginCookie+"; cart=1; rl_session=1-6e1b4d9a0c7f3528").Body)
	id := next(lines, "first")
	parts := strings.Split(id, ".")
	s.atEveryStage(func(address string) {
		for _, res := range []*http.Response{
			s.get(address, "/", "Last-Event-ID", id, "Cookie", "cart=1"),
			s.get(address, "/?lastEventId="+id),
			s.get(address, "/?.kresume="+parts[1], "Kz-Session", parts[2]+" 0"),
			s.get(address, "/?.kresume="+parts[1], "Kz-Session", parts[2]+" cancel"),
			s.get(address, "/?.kresume="+parts[1], "Kz-Session", parts[2]+" ack 1"),
		} {
			if res.StatusCode != http.StatusUnauthorized && res.StatusCode != http.StatusGone {
				t.Errorf("%s with %v got %s", res.Request.URL, res.Request.Header, res.Status)
			}
		}
		events <- "undisturbed"
		next(lines, "undisturbed")
	})
	back := s.get(s.Members[1].Addr(), "/", "Last-Event-ID", id, "Cookie", loginCookie+"; cart=2; rl_session=2-6e1b4d9a0c7f3528")
	next(bufio.NewReader(back.Body), "undisturbed")
}
