package inherit

import (
	"fmt"
	"io"
	"net"
	"net/http"
	"testing"
	"time"
)

func TestPauseFinishesRequestsAndQueuesNewOnes(t *testing.T) {
	var all Listeners
	l, err := all.Listen("tcp", "", func() (net.Listener, error) { return net.Listen("tcp", "127.0.0.1:0") })
	if err != nil {
		t.Fatal(err)
	}
	began, finish := make(chan string, 3), make(chan struct{})
	server := &http.Server{Handler: http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		switch began <- r.URL.Path; r.URL.Path {
		case "/stream":
			MarkStream(r)
			<-r.Context().Done()
		case "/slow":
			<-finish
		}
	})}
	all.Watch(server)
	go func() { _ = server.Serve(l) }()
	defer server.Close()
	request := func(path string) net.Conn {
		c, err := net.Dial("tcp", l.Addr().String())
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { c.Close() })
		_ = c.SetDeadline(time.Now().Add(time.Minute))
		fmt.Fprintf(c, "GET %s HTTP/1.1\r\nHost: x\r\n\r\n", path)
		return c
	}
	request("/stream")
	slow := request("/slow")
	<-began
	<-began

	resume := all.Pause()
	request("/late")
	if all.Wait(50 * time.Millisecond); !all.servers.isBusy(nil) || len(began) > 0 {
		t.Fatalf("busy: %v, with a request in flight; %d requests accepted in the pause", all.servers.isBusy(nil), len(began))
	}
	all.WaitFor(time.Hour, func(net.Conn) bool { return false })
	close(finish)
	if all.Wait(time.Minute); all.servers.isBusy(nil) {
		t.Error("the pause waits for a stream")
	}
	if response, err := io.ReadAll(slow); err != nil || len(response) == 0 {
		t.Errorf("response %q, %v; want one, then the end of the connection", response, err)
	}
	resume()
	if path := <-began; path != "/late" {
		t.Errorf("%s after the pause", path)
	}
}
