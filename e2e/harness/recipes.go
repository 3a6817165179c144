//go:build linux

package harness

import (
	"bufio"
	"context"
	"flag"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"
)

const (
	Joe  = "Authorization: Basic am9lOndlbGNvbWU=" // welcome
	Boss = "Authorization: Basic YWRtaW46YWRtaW4="
)

// RefusesOthers comes to the operators' address as those do who have no business there.
func (m *Member) RefusesOthers(t *testing.T, port int) {
	enter := From(m.F.Network, 50)
	stranger := &http.Client{Timeout: Patience, Transport: &http.Transport{MaxConnsPerHost: 50, DialContext: func(_ context.Context, _, addr string) (net.Conn, error) { return enter(addr) }}}
	defer stranger.CloseIdleConnections()
	ask := func(path, body string, lines ...string) (int, []*http.Cookie) {
		r, err := http.NewRequestWithContext(t.Context(), "POST", fmt.Sprintf("http://%s:%d/api/v1/%s", m.IP, port, path), strings.NewReader(body))
		if err != nil {
			t.Error(err)
			return 0, nil
		}
		r.Header.Set("X-Requested-With", "kzfast")
		for _, l := range lines {
			name, value, _ := strings.Cut(l, ": ")
			r.Header.Set(name, value)
		}
		res, err := stranger.Do(r)
		if err != nil {
			t.Error(err)
			return 0, nil
		}
		defer res.Body.Close()
		_, _ = io.Copy(io.Discard, res.Body)
		return res.StatusCode, res.Cookies()
	}
	const viewer = `{"user":"joe","password":"welcome"}`
	if status, _ := ask("login", `{"user":"joe","password":"guess"}`); status != http.StatusUnauthorized {
		t.Errorf("a wrong password: %d", status)
	}
	if status, _ := ask("login", viewer, "Origin: http://elsewhere.example.com", "Sec-Fetch-Site: cross-site"); status != http.StatusForbidden {
		t.Errorf("a page of another site: %d", status)
	}
	status, cookies := ask("login", viewer)
	if status != http.StatusOK || len(cookies) != 1 {
		t.Fatalf("a viewer: %d", status)
	}
	cookie := "Cookie: " + cookies[0].Name + "=" + cookies[0].Value
	if status, _ := ask("services/echo/stop", "", cookie); status != http.StatusForbidden {
		t.Errorf("a viewer stops a service: %d", status)
	}
	if status, _ := ask("logout", "", cookie); status != http.StatusOK {
		t.Errorf("logout: %d", status)
	}
	if status, _ := ask("services/echo/stop", "", cookie); status != http.StatusUnauthorized {
		t.Errorf("with the cookie of a login that is over: %d", status)
	}

	began, mark := time.Now(), m.Mark()
	var limited atomic.Int32
	var all sync.WaitGroup
	for i := range 50 {
		all.Go(func() {
			for n := range 20 {
				switch status, _ := ask("login", fmt.Sprintf(`{"user":"guess%d-%d","password":"x"}`, i, n)); status {
				case http.StatusTooManyRequests:
					limited.Add(1)
				case http.StatusUnauthorized:
				default:
					t.Errorf("one of 1,000 logins: %d", status)
				}
			}
		})
	}
	all.Wait()
	t.Logf("1,000 logins took %.2f s, %d were not even looked at", time.Since(began).Seconds(), limited.Load())
	if limited.Load() < 500 {
		t.Errorf("only %d logins of 1,000 were refused unseen", limited.Load())
	}
	m.WaitFor("others=", mark, Patience)
	if n := strings.Count(m.Text(mark), "operator refused"); n > int(time.Since(began).Seconds())+1 {
		t.Errorf("1,000 logins have %d lines in the log", n)
	}
}

// Recipes is where the files are that these tests run as a reader would.
const Recipes = "../docs/recipes/"

var Update = flag.Bool("update", false, "write what the documentation shows: the recipes' files, and pictures")

// RunRecipe starts every member with a recipe's file, and waits until each
// balancer of each member knows both. Parameters are given beside those that
// every recipe has.
func (f *Fleet) RunRecipe(file, public string, parameters map[string]string, balancers []string) {
	f.T.Helper()
	for _, m := range f.Members {
		m.RunRecipe(file, public, parameters)
	}
	for _, m := range f.Members {
		for _, path := range balancers {
			uri := func(authority string) string { return "ws://" + authority + "/" + path }
			m.WaitFor("balance URI: "+uri(public+":"+Itoa(f.Port))+"    target list: ["+
				uri(f.Members[0].Addr())+", "+uri(f.Members[1].Addr())+"]", 0, Patience)
		}
	}
}

// RunRecipe starts the member alone.
func (m *Member) RunRecipe(file, public string, parameters map[string]string) {
	f := m.F
	argv := []string{Kzfast(f.T), "-config", file, "-D", "public=" + public, "-D", "member=" + m.IP, "-D", "port=" + Itoa(f.Port)}
	for name, value := range parameters {
		argv = append(argv, "-D", name+"="+value)
	}
	m.Process = Start(f.T, f.Dir, m.Name, nil, argv...)
}

// A RecipeClient shows a line for each message.
type RecipeClient struct {
	Name  string
	Count func() int // of the greetings it has shown
	heard int
}

// Hear waits for a greeting more than there were.
func (c *RecipeClient) Hear(t *testing.T) {
	t.Helper()
	Eventually(t, Patience, func() bool { return c.Count() > c.heard }, "%s: no greeting after %d", c.Name, c.heard)
	c.heard = c.Count()
}

// InNode runs web/NAME.js.
func (f *Fleet) InNode(name, uri string) *RecipeClient {
	p := Start(f.T, f.Dir, name+"-node", nil, "node", Absolute(f.T, Recipes+"web/"+name+".js"), uri)
	return &RecipeClient{Name: name + ".js", Count: func() int {
		if p.Ended() {
			f.T.Fatalf("%s.js has ended:\n%s", name, p.Tail(20))
		}
		return Greetings(p.Text(0), "Node")
	}}
}

// Greetings counts those a client has for itself, and those that the server
// has for all.
func Greetings(text, client string) int {
	return strings.Count(text, "news: hello from "+client) + strings.Count(text, "news: hello from the server")
}

// NamesPlaces waits until clients can come back to the member and miss nothing.
func (m *Member) NamesPlaces(path string) {
	m.F.T.Helper()
	named := func() bool {
		r, err := http.NewRequest(http.MethodGet, "http://"+m.Addr()+path, nil)
		if err != nil {
			m.F.T.Fatal(err)
		}
		r.Header.Set("Accept", "text/event-stream")
		answer, err := http.DefaultClient.Do(r)
		if err != nil {
			return false
		}
		defer answer.Body.Close()
		for lines := bufio.NewScanner(answer.Body); lines.Scan(); {
			if id, ok := strings.CutPrefix(lines.Text(), "id:"); ok && id != "-" {
				return true
			}
		}
		return false
	}
	Eventually(m.F.T, Patience, named, "%s gives its clients no places", m.Name)
}
