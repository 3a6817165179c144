package demo

import (
	"bytes"
	"io"
	"log"
	"net"
	"net/http"
	"net/http/cookiejar"
	"net/http/httptest"
	"os"
	"path/filepath"
	"testing"
)

func TestEntranceLeadsToAMemberThatAnswers(t *testing.T) {
	dir, err := os.MkdirTemp("", "kz") // t.TempDir may be too long for a socket
	if err != nil {
		t.Fatal(err)
	}
	defer os.RemoveAll(dir)
	dead, alive := filepath.Join(dir, "1"), filepath.Join(dir, "2")
	e, err := openEntrance(t.Context(), []string{dead, alive})
	if err != nil {
		t.Fatal(err)
	}
	defer e.close()
	visit := func(uri string) (int, string) {
		t.Helper()
		r, err := http.Get(uri)
		if err != nil {
			t.Fatal(err)
		}
		defer r.Body.Close()
		text, _ := io.ReadAll(r.Body)
		return r.StatusCode, string(text)
	}
	if got, _ := visit(e.uri); got != http.StatusServiceUnavailable {
		t.Errorf("while no member answers: %d", got)
	}
	l, err := net.Listen("unix", alive)
	if err != nil {
		t.Fatal(err)
	}
	member := httptest.NewUnstartedServer(http.HandlerFunc(func(rw http.ResponseWriter, r *http.Request) {
		_, _ = io.WriteString(rw, r.Host+r.URL.Path)
	}))
	member.Listener.Close()
	member.Listener = l
	member.Start()
	defer member.Close()
	host := e.uri[len("http://") : len(e.uri)-len("/0123456789abcdef/")]
	if got, text := visit(e.uri + "api/v1/me"); got != http.StatusOK || text != host+"/commandcenter/api/v1/me" {
		t.Errorf("%d %s", got, text)
	}
	if got, _ := visit("http://" + host + "/0123456789abcdef/"); got != http.StatusNotFound {
		t.Errorf("a guess: %d", got)
	}
}

func TestFirstBrowserKeepsOthersOut(t *testing.T) {
	s := httptest.NewServer(firstBrowser(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {})))
	defer s.Close()
	visit := func(c *http.Client) int {
		t.Helper()
		r, err := c.Get(s.URL)
		if err != nil {
			t.Fatal(err)
		}
		r.Body.Close()
		return r.StatusCode
	}
	jar, _ := cookiejar.New(nil)
	first := &http.Client{Jar: jar}
	if a, b, c := visit(first), visit(http.DefaultClient), visit(first); a != 200 || b != 403 || c != 200 {
		t.Errorf("first browser %d, another %d, first again %d", a, b, c)
	}
}

// A reload cuts the event stream of an open Command Center. The standard logger would write into the demo's screen.
func TestEntranceIsSilentWhenAStreamIsCut(t *testing.T) {
	dir, err := os.MkdirTemp("", "kz") // t.TempDir may be too long for a socket
	if err != nil {
		t.Fatal(err)
	}
	defer os.RemoveAll(dir)
	socket := filepath.Join(dir, "1")
	l, err := net.Listen("unix", socket)
	if err != nil {
		t.Fatal(err)
	}
	member := &httptest.Server{Listener: l, Config: &http.Server{Handler: http.HandlerFunc(func(rw http.ResponseWriter, _ *http.Request) {
		_, _ = io.WriteString(rw, "data: 1\n\n")
		_ = http.NewResponseController(rw).Flush()
		panic(http.ErrAbortHandler)
	})}}
	member.Start()
	defer member.Close()
	var screen bytes.Buffer
	defer log.SetOutput(log.Writer())
	log.SetOutput(&screen)

	front := httptest.NewServer(passOn([]string{socket}))
	r, err := http.Get(front.URL)
	if err != nil {
		t.Fatal(err)
	}
	_, err = io.ReadAll(r.Body)
	r.Body.Close()
	front.Close()
	if err == nil || screen.Len() > 0 {
		t.Errorf("the stream ended with %v, and the screen shows %q; want an error, and nothing", err, &screen)
	}
}
