//go:build linux

package reload

import (
	"errors"
	"io"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/kzfast/kzfast/e2e/harness"
	"github.com/kzfast/kzfast/e2e/harness/backend"
)

// listenAtSocket listens at app.sock in a new directory, whose path is short enough for a socket.
func listenAtSocket(t *testing.T) (l net.Listener, dir string) {
	t.Helper()
	dir, err := os.MkdirTemp(harness.Scratch, "unix-")
	if err == nil {
		l, err = net.Listen("unix", filepath.Join(dir, "app.sock"))
	}
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { l.Close() })
	return l, dir
}

func TestRunBehindAUnixSocket(t *testing.T) {
	t.Parallel()
	l, dir := listenAtSocket(t)
	go http.Serve(l, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		io.WriteString(w, r.Host+r.RequestURI+" for "+r.Header.Get("X-Forwarded-For"))
	}))
	front := "127.0.0.1:" + harness.Itoa(harness.FreePort())
	gateway := harness.Start(t, dir, "gateway", nil, harness.Kzfast(t), "run", "--behind", "unix:app.sock", "--front", "http://"+front+"/")
	gateway.WaitFor(harness.Started, 0, harness.Patience)

	r, err := (&http.Client{Timeout: harness.Patience, Transport: &http.Transport{DisableKeepAlives: true}}).Get("http://" + front + "/a?b")
	if err != nil {
		t.Fatal(err)
	}
	defer r.Body.Close()
	if got, _ := io.ReadAll(r.Body); string(got) != front+"/a?b for 127.0.0.1" {
		t.Errorf("got %s %q; kzfast said:\n%s", r.Status, got, gateway.Tail(20))
	}
}

// The gateway dials the socket through a link, as it does that of another container, so a new process learns another
// name for it from the kernel. The connections must still count for their backend.
func TestReloadUnixSockets(t *testing.T) { harness.BothWays(t, testReloadUnixSockets) }

func testReloadUnixSockets(t *testing.T) {
	l, dir := listenAtSocket(t)
	go func() {
		for c, err := l.Accept(); err == nil; c, err = l.Accept() {
			go harness.TCPEcho(c)
		}
	}()
	link := filepath.Join(dir, "link.sock")
	if err := os.Symlink("app.sock", link); err != nil {
		t.Fatal(err)
	}
	m := harness.NewRig(t, 1).Run(0, harness.ProxyTo("/socket", "unix:"+link))
	var echoers []*backend.Echoer
	stop := make(chan struct{})
	for range 3 {
		e := backend.OverWebSocket("/socket", m.Connect(t, "/socket"))
		e.Ahead, e.Result = 2, make(chan error, 1)
		echoers = append(echoers, e)
		go e.Run(stop)
	}
	m.Reload()
	m.Reload()
	close(stop)
	var errs []error
	for _, e := range echoers {
		errs = append(errs, <-e.Result)
	}
	if err := errors.Join(errs...); err != nil {
		t.Error(err)
	}
	counted := 0.0
	for series, value := range m.Samples() {
		if strings.HasPrefix(series, "gateway_upstream_address_connections") && strings.Contains(series, `address="unix:`+link+`"`) {
			counted += value
		}
	}
	if int(counted) != len(echoers) {
		t.Errorf("the socket has %v connections, want %d", counted, len(echoers))
	}
}
