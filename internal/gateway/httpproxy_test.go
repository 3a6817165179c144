package gateway

import (
	"bufio"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/kzfast/kzfast/internal/testutil/freeport"
)

// proxied runs a gateway with an http.proxy in front of h and connects to it.
func proxied(t *testing.T, ip string, h http.HandlerFunc) (c net.Conn, at string) {
	t.Helper()
	back := freeport.NewServer(t, h)
	t.Cleanup(back.Close)
	at = freeport.At(t, ip)
	start(t, "<service><name>proxy</name><accept>http://"+at+"/</accept><connect>"+back.URL+"/</connect><type>http.proxy</type></service>")
	c, err := net.Dial("tcp", at)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { c.Close() })
	c.SetDeadline(time.Now().Add(patience))
	return c, at
}

// A back end is told when the client leaves before its answer, on the first
// request of a connection and on later ones.
func TestClientLeaves(t *testing.T) {
	t.Parallel()
	arrived, left := make(chan struct{}), make(chan struct{})
	c, at := proxied(t, freeport.Loopback("127.0.0.53"), func(_ http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/wait" {
			close(arrived)
			<-r.Context().Done()
			close(left)
		}
	})
	r := bufio.NewReader(c)
	for range 3 {
		fmt.Fprintf(c, "GET / HTTP/1.1\r\nHost: %s\r\n\r\n", at)
		if a, err := http.ReadResponse(r, nil); err != nil || a.StatusCode != 200 {
			t.Fatalf("got %v, %v", a, err)
		}
	}
	fmt.Fprintf(c, "GET /wait HTTP/1.1\r\nHost: %s\r\n\r\n", at)
	for _, event := range []chan struct{}{arrived, left} {
		select {
		case <-event:
		case <-time.After(patience):
			t.Fatal("the back end is not told")
		}
		time.Sleep(300 * time.Millisecond) // one that ends its direction at once may still wait
		c.Close()
	}
}

// What follows broken content is no request.
func TestBrokenContent(t *testing.T) {
	for content, status := range map[string]string{
		"zz\r\nabc\r\n": "400", "3\r\nabcd\r\n": "400", "3\nabc\n0\n\n": "400", "0\r\nX: y\n\r\n": "400",
	} {
		c, at := proxied(t, freeport.Loopback("127.0.0.54"), func(_ http.ResponseWriter, r *http.Request) { io.Copy(io.Discard, r.Body) })
		fmt.Fprintf(c, "POST / HTTP/1.1\r\nHost: %s\r\nTransfer-Encoding: chunked\r\n\r\n%sGET /behind HTTP/1.1\r\nHost: %[1]s\r\n\r\n", at, content)
		all, _ := io.ReadAll(c)
		if n := strings.Count(string(all), "HTTP/1.1 "); n != 1 || !strings.HasPrefix(string(all), "HTTP/1.1 "+status) {
			t.Errorf("%q: answered %q, want one answer, %s", content, all, status)
		}
	}
}

// A client that asks for a 100 gets one before its content is read, unless it has sent that at once.
func TestExpectations(t *testing.T) {
	c, at := proxied(t, freeport.Loopback("127.0.0.69"), func(w http.ResponseWriter, r *http.Request) {
		content, _ := io.ReadAll(r.Body)
		fmt.Fprintf(w, "%s %s", r.Header.Get("Expect"), content)
	})
	in := bufio.NewReader(c)
	for _, waits := range []bool{false, true, false} {
		head := fmt.Sprintf("POST / HTTP/1.1\r\nHost: %s\r\nExpect: 100-continue\r\nContent-Length: 4\r\n\r\n", at)
		if waits {
			io.WriteString(c, head)
			if a, err := http.ReadResponse(in, nil); err != nil || a.StatusCode != http.StatusContinue {
				t.Fatalf("waiting: got %v, %v", a, err)
			}
			head = ""
		}
		io.WriteString(c, head+"text")
		a, err := http.ReadResponse(in, nil)
		if err != nil {
			t.Fatal(err)
		}
		if got := body(t, a); a.StatusCode != 200 || got != "100-continue text" {
			t.Errorf("waits %v: %s %q", waits, a.Status, got)
		}
	}
}

// An upgrade may name its authority in the target alone.
func TestUpgradeWithoutHost(t *testing.T) {
	c, at := proxied(t, freeport.Loopback("127.0.0.55"), func(w http.ResponseWriter, r *http.Request) { w.WriteHeader(http.StatusTeapot) })
	fmt.Fprintf(c, "GET http://%s/ HTTP/1.1\r\n%s\r\n\r\n", at, strings.Join(upgradeHeaders, "\r\n"))
	if a, err := http.ReadResponse(bufio.NewReader(c), nil); err != nil || a.StatusCode != http.StatusTeapot {
		t.Errorf("got %v, %v, want the answer of the back end", a, err)
	}
}
