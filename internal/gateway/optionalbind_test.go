package gateway

import (
	"errors"
	"net"
	"syscall"
	"testing"

	"github.com/kzfast/kzfast/internal/testutil/freeport"
)

const optionalBind = "<kz:bind.optional>on</kz:bind.optional>"

func TestOptionalPortIsSkippedUntilAReloadFindsItFree(t *testing.T) {
	t.Parallel()
	at, spare := localAddr(t), localAddr(t)
	taken, err := net.Listen("tcp", spare)
	if err != nil {
		t.Fatal(err)
	}
	defer taken.Close()
	body := echoAt("main", "ws://"+at+"/", "") + echoAt("spare", "ws://"+spare+"/", optionalBind)
	g := startReloading(t, body)
	mustEcho(t, "127.0.0.1", "ws://"+at+"/")
	if _, err := g.prepare(body).DryRun(t.Context()); err != nil {
		t.Errorf("dry run: %v", err)
	}
	g.reload(body)
	taken.Close()
	g.reload(body)
	mustEcho(t, "127.0.0.1", "ws://"+spare+"/")
}

func TestPortIsRequiredIfOneOfItsServicesNeedsIt(t *testing.T) {
	t.Parallel()
	taken, err := net.Listen("tcp", freeport.At(t, "127.0.0.1"))
	if err != nil {
		t.Fatal(err)
	}
	defer taken.Close()
	uri := "ws://" + taken.Addr().String()
	g, err := New(load(t, echoAt("a", uri+"/a", optionalBind)+echoAt("b", uri+"/b", "")+echoAt("c", uri+"/c", optionalBind)), Options{})
	if err != nil {
		t.Fatal(err)
	}
	if err := g.Start(t.Context()); !errors.Is(err, syscall.EADDRINUSE) {
		t.Errorf("got %v, want %v", err, syscall.EADDRINUSE)
	}
}
