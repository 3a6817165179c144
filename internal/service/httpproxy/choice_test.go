package httpproxy

import (
	"bufio"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/kzfast/kzfast/internal/upstream"
	"github.com/kzfast/kzfast/internal/upstream/outage"
)

// named is a backend that says who it is, and what it was asked.
func named(t testing.TB, name string) Target {
	t.Helper()
	back := startBackend(t, func(w http.ResponseWriter, r *http.Request) {
		content, _ := io.ReadAll(r.Body)
		w.Header().Set("Location", r.URL.Query().Get("to"))
		http.SetCookie(w, &http.Cookie{Name: "n", Value: "v", Path: "/" + name + "/"})
		fmt.Fprintf(w, "%s %s %s %s %s", name, r.Method, r.URL.Path, r.Host, content)
	})
	return target(t, back+name+"/")
}

// Each backend is asked by its own path and name, and is the gateway to the client, whichever of them it names.
func TestEachBackEndByItsOwnName(t *testing.T) {
	one, two := named(t, "one"), named(t, "two")
	_, addr := serve(t, "", Options{Targets: []Target{one, two}, Upstream: upstream.Options{Policy: upstream.RoundRobin}, RewriteCookiePath: true})
	for _, by := range []struct {
		name  string
		at    Target
		other Target
	}{{"one", one, two}, {"two", two, one}, {"one", one, two}} {
		r := get(t, addr, "/a/x?to="+by.other.Connect.String()+"y")
		if got, want := bodyOf(t, r), fmt.Sprintf("%s GET /%s/x %s ", by.name, by.name, by.at.Connect.Host); got != want {
			t.Errorf("answered: %q, want %q", got, want)
		}
		if to, cookie := r.Header.Get("Location"), r.Header.Get("Set-Cookie"); to != "http://gateway.test:8110/a/y" || cookie != "n=v; Path=/a/" {
			t.Errorf("Location %q, Set-Cookie %q", to, cookie)
		}
	}
}

// A request of which nothing has left goes to the next backend, whatever it is.
func TestRequestGoesToTheNextBackEnd(t *testing.T) {
	off := target(t, "http://"+gone(t).String()+"/off/")
	for _, public := range []bool{false, true} {
		two := named(t, "two")
		h, addr := serve(t, "", Options{Targets: []Target{off, two}, PublicHost: public})
		host := two.Connect.Host
		if public {
			host = "gateway.test:8110"
		}
		c, in := dial(t, addr)
		io.WriteString(c, "POST /a/x?y HTTP/1.1\r\nHost: gateway.test:8110\r\nContent-Length: 5\r\n\r\nhe")
		io.WriteString(c, "llo")
		r, err := http.ReadResponse(in, nil)
		check(t, err)
		if got, want := bodyOf(t, r), "two POST /two/x "+host+" hello"; got != want {
			t.Errorf("answered: %q, want %q", got, want)
		}
		if f := h.Pool().Backends()[0].Summary(); f.Up || f.Connects[outage.Refused] != 1 {
			t.Errorf("the back end that is off: %+v", f)
		}
	}
}

// A backend that ends connections without an answer costs no request that may be repeated.
func TestBackEndThatHangsUp(t *testing.T) {
	rude := target(t, rawBackend(t, func(_ net.Conn, r *bufio.Reader) { readHead(r) }))
	h, addr := serve(t, "", Options{Targets: []Target{rude, named(t, "two")}})
	for method, want := range map[string]int{"GET": 200, "POST": 502, "DELETE": 200, "PATCH": 502} {
		if r := send(t, addr, method, "/a/"); r.StatusCode != want {
			t.Errorf("%s: %s, want %d", method, r.Status, want)
		}
	}
	setDrained(h, 1, true)
	if r := get(t, addr, "/a/"); r.StatusCode != 502 {
		t.Errorf("without another one: %s", r.Status)
	}
}

// hold tells that a request has arrived, and keeps it until it may leave.
func hold[T any](r *http.Request, arrived chan<- T, what T, leave <-chan bool) {
	select {
	case arrived <- what:
	case <-r.Context().Done():
	}
	select {
	case <-leave:
	case <-r.Context().Done():
	}
}

// What counts is how many requests a backend has, not how many connections wait there.
func TestLeastConnectionsCountsRequests(t *testing.T) {
	arrived, leave := make(chan string), make(chan bool)
	held := func(name string) Target {
		return target(t, startBackend(t, func(w http.ResponseWriter, r *http.Request) {
			if strings.HasSuffix(r.URL.Path, "hold") {
				hold(r, arrived, name, leave)
			}
			io.WriteString(w, name)
		}))
	}
	h, addr := serve(t, "", Options{Targets: []Target{held("one"), held("two")}, Upstream: upstream.Options{Policy: upstream.LeastConnections}, KeepAliveTimeout: time.Hour})
	var all sync.WaitGroup
	defer all.Wait()
	at := make(map[string]int)
	for range 4 {
		all.Go(func() { get(t, addr, "/a/hold") })
		at[next(t, arrived)]++
	}
	if at["one"] != 2 || at["two"] != 2 {
		t.Errorf("requests under way: %v", at)
	}
	for range 4 {
		leave <- true
	}
	all.Wait()
	all.Go(func() { get(t, addr, "/a/hold") })
	busy := next(t, arrived)
	for range 3 {
		if by := bodyOf(t, get(t, addr, "/a/")); by == busy {
			t.Errorf("%s has a request, and gets another one", by)
		}
	}
	leave <- true
	all.Wait()
	for i, b := range h.Pool().Backends() {
		if n := b.Summary().Connects[outage.OK]; n != 2 {
			t.Errorf("back end %d: %d connections", i, n)
		}
	}
}

// A request waits until its backend may take it, on a connection that is there, and not for ever.
func TestRequestWaitsItsTurn(t *testing.T) {
	const crowd = 20
	var under, most, all int
	var mu sync.Mutex
	back := startBackend(t, func(http.ResponseWriter, *http.Request) {
		mu.Lock()
		under++
		all++
		most = max(most, under)
		mu.Unlock()
		time.Sleep(time.Millisecond) // others would come
		mu.Lock()
		under--
		mu.Unlock()
	})
	h, addr := serve(t, back, Options{Upstream: upstream.Options{Maximum: 2}, KeepAliveTimeout: time.Hour})
	var clients sync.WaitGroup
	for range crowd {
		clients.Go(func() {
			if r := send(t, addr, "POST", "/a/", "Content-Length: 0"); r.StatusCode != 200 {
				t.Error(r.Status)
			}
		})
	}
	clients.Wait()
	if n := h.Pool().Backends()[0].Summary().Connects[outage.OK]; most > 2 || all != crowd || n > 2 {
		t.Errorf("%d requests, %d at once, on %d connections", all, most, n)
	}
}

// A client that would wait for longer than for an answer is told to come again.
func TestRequestWaitsInVain(t *testing.T) {
	arrived, leave := make(chan bool), make(chan bool)
	back := startBackend(t, func(_ http.ResponseWriter, r *http.Request) { hold(r, arrived, true, leave) })
	h, addr := serve(t, back, Options{Upstream: upstream.Options{Maximum: 1}})
	var first sync.WaitGroup
	defer first.Wait()
	first.Go(func() { get(t, addr, "/a/") })
	next(t, arrived)
	h.on(func() { h.o.ResponseTimeout = time.Millisecond })
	if r := get(t, addr, "/a/"); r.StatusCode != 503 || r.Header.Get("Retry-After") != "1" {
		t.Errorf("%s %v, want 503", r.Status, r.Header)
	}
	c, _ := dial(t, addr)
	h.on(func() { h.o.ResponseTimeout = 0 })
	io.WriteString(c, "GET /a/ HTTP/1.1\r\nHost: g\r\n\r\n")
	wait(t, func() bool { return h.Pool().Waiting() == 1 })
	check(t, c.(*net.TCPConn).SetLinger(0)) // else he has said all, and waits for the answer
	c.Close()
	wait(t, func() bool { return h.Pool().Waiting() == 0 })
	leave <- true
	first.Go(func() { get(t, addr, "/a/") })
	next(t, arrived)
	leave <- true
}
