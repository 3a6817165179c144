//go:build linux

package reload

import (
	"crypto/tls"
	"io"
	"math"
	"net/http"
	"strings"
	"syscall"
	"testing"
	"time"

	"golang.org/x/net/http2"

	"github.com/kzfast/kzfast/e2e/harness"
	"github.com/kzfast/kzfast/internal/testutil/integrity"
)

func dialALPN(t *testing.T, addr string, protocols ...string) *tls.Conn {
	t.Helper()
	c, err := tls.Dial("tcp4", addr, &tls.Config{InsecureSkipVerify: true, NextProtos: protocols})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { c.Close() })
	_ = c.SetDeadline(harness.Deadline().Add(harness.Patience))
	return c
}

// openHTTP2 opens a connection without requests.
func openHTTP2(t *testing.T, addr string) *http2.Framer {
	t.Helper()
	c := dialALPN(t, addr, "h2")
	f := http2.NewFramer(c, c)
	_, _ = io.WriteString(c, http2.ClientPreface)
	if err := f.WriteSettings(); err != nil {
		t.Fatal(err)
	}
	if _, err := f.ReadFrame(); err != nil {
		t.Fatal(err)
	}
	return f
}

// expectGoAway reads both steps of RFC 9113 §6.8.
func expectGoAway(t *testing.T, f *http2.Framer) {
	t.Helper()
	for want := []uint32{math.MaxInt32, 0}; len(want) > 0; {
		frame, err := f.ReadFrame()
		if err != nil {
			t.Fatal(err)
		}
		if g, ok := frame.(*http2.GoAwayFrame); ok {
			if g.LastStreamID != want[0] || g.ErrCode != http2.ErrCodeNo {
				t.Fatalf("GOAWAY %d, %v; want %d", g.LastStreamID, g.ErrCode, want[0])
			}
			want = want[1:]
		}
	}
}

func TestMemberServesOnWhileHTTP2RequestsFinish(t *testing.T) {
	t.Parallel()
	s := newSlowSiteWaiting(t, "10 minutes")
	rows, idle := s.beginHTTP2("/app/rows"), openHTTP2(t, s.secure)
	s.Reload() // in place, which leaves both connections alone
	if f := foreseeUpgrade(s.Member); f.closed[tooLong] != 1 || f.kept != 0 {
		t.Errorf("the dry run says %+v, want the one request named", f)
	}

	at := s.Mark()
	beginUpgrade(s.Member)
	expectGoAway(t, idle)
	expectGoAway(t, openHTTP2(t, s.secure)) // of a client that speaks nothing else
	if got := dialALPN(t, s.secure, "h2", "http/1.1").ConnectionState().NegotiatedProtocol; got != "http/1.1" {
		t.Errorf("a new connection speaks %q, want http/1.1", got)
	}
	var late []io.Reader
	for began := time.Now(); time.Since(began) < 1500*time.Millisecond; time.Sleep(300 * time.Millisecond) {
		s.webSocket(harness.Plain, s.Addr(), "/echo")
		beginResponse(t, harness.Plain, s.Addr(), "GET /files/huge HTTP/1.1")
		r, err := http.ReadResponse(beginResponse(t, tlsDialer(tls.VersionTLS13), s.secure, "GET /app/rows HTTP/1.1"), nil)
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { r.Body.Close() })
		late = append(late, r.Body)
	}
	if log := s.Text(at); strings.Contains(log, "reloaded") || !strings.Contains(log, "upgrade waits for requests") {
		t.Fatalf("the upgrade does not wait:\n%s", log)
	}

	s.app.release()
	for _, body := range append(late, rows) {
		if got, err := io.ReadAll(body); err != nil || string(got) != firstRow+lastRow {
			t.Errorf("%sthe response is %q, %v", integrity.MarkRead(err), got, err)
		}
	}
	s.WaitFor("reloaded", at, harness.Patience)
}

func TestShutdownEndsTheWaitOfAnUpgrade(t *testing.T) {
	t.Parallel()
	s := newSlowSiteWaiting(t, "10 minutes")
	rows, at := s.beginHTTP2("/app/rows"), s.Mark()
	beginUpgrade(s.Member)
	s.WaitFor("upgrade waits for requests", at, harness.Patience)
	s.Signal(syscall.SIGTERM)
	s.WaitFor("the gateway is shutting down", at, harness.Patience)
	s.app.release()
	if got, err := io.ReadAll(rows); err != nil || string(got) != firstRow+lastRow {
		t.Errorf("%sthe response is %q, %v", integrity.MarkRead(err), got, err)
	}
}
