package httpproxy

import (
	"bufio"
	"io"
	"net"
	"runtime"
	"testing"
	"weak"
)

func TestUpgradeFreesTheRequestState(t *testing.T) {
	requested, respond := make(chan struct{}), make(chan struct{})
	proxy, addr := serve(t, rawBackend(t, func(c net.Conn, r *bufio.Reader) {
		readHead(r)
		close(requested)
		<-respond
		_, _ = io.WriteString(c, switched)
		_, _ = io.Copy(c, r)
	}), Options{})
	client, r := dial(t, addr)
	_, err := io.WriteString(client, upgrade+"x")
	check(t, err)

	<-requested
	var request weak.Pointer[connection]
	proxy.on(func() {
		for c := range proxy.worker.All() {
			request = weak.Make(c.Served().(requestHandler).connection)
		}
	})
	if request.Value() == nil {
		t.Error("no request is in flight")
	}
	close(respond)
	readHead(r)
	if b, err := r.ReadByte(); b != 'x' || err != nil {
		t.Fatalf("got %q, %v, want the echo", b, err)
	}
	runtime.GC()
	if request.Value() != nil {
		t.Error("the open WebSocket keeps the state of its request in memory")
	}
}
