package gateway

import (
	"testing"
	"time"

	"github.com/kzfast/kzfast/internal/testutil/freeport"
)

// dials reports whether a new client gets in.
func dials(t *testing.T, ip, uri string) bool {
	t.Helper()
	_, err := dialAs(t, ip, uri)
	return err == nil
}

func TestDrainTakenBack(t *testing.T) {
	ip := freeport.Loopback("127.0.0.37")
	uri := "ws://" + freeport.At(t, ip) + "/echo"
	g, _ := started(t, "<kz:gateway><kz:drain.linger>10ms</kz:drain.linger></kz:gateway>"+echoAt("echo", uri, ""))
	defer stopGateway(t, g)
	before := mustEcho(t, ip, uri)
	if err := g.steering().Drain(0, false); err == nil {
		t.Error("the last member drained without force")
	}
	if err := g.steering().Drain(0, true); err != nil {
		t.Fatal(err)
	}
	eventually(t, "new clients are refused", func() bool { return !dials(t, ip, uri) })
	echoes(t, before, "still here")
	if err := g.steering().Undrain(); err != nil {
		t.Fatal(err)
	}
	if !dials(t, ip, uri) {
		t.Error("no client gets in after the drain was taken back")
	}
	echoes(t, before, "still here")
	if g.steering().Undrain() == nil {
		t.Error("a drain was taken back twice")
	}
}

func TestShutdownCannotBeTakenBack(t *testing.T) {
	ip := freeport.Loopback("127.0.0.39")
	uri := "ws://" + freeport.At(t, ip) + "/echo"
	g, _ := started(t, "<kz:gateway><kz:drain.linger>10ms</kz:drain.linger></kz:gateway>"+echoAt("echo", uri, ""))
	defer stopGateway(t, g)
	g.Drain(t.Context())
	if err := g.steering().Drain(0, true); err != nil {
		t.Error(err)
	}
	if g.steering().Undrain() == nil {
		t.Error("a member that shuts down was undrained")
	}
}

func TestDrainWithDeadline(t *testing.T) {
	ip := freeport.Loopback("127.0.0.38")
	uri := "ws://" + freeport.At(t, ip) + "/echo"
	g, _ := started(t, "<kz:gateway><kz:drain.linger>10ms</kz:drain.linger></kz:gateway>"+echoAt("echo", uri, ""))
	defer stopGateway(t, g)
	c := mustEcho(t, ip, uri)
	if err := g.steering().Drain(100*time.Millisecond, true); err != nil {
		t.Fatal(err)
	}
	if code := closed(t, c); code != 1001 {
		t.Errorf("closed with %d", code)
	}
}

func TestStopService(t *testing.T) {
	ip := freeport.Loopback("127.0.0.39")
	one, two := "ws://"+freeport.At(t, ip)+"/one", "ws://"+freeport.At(t, ip)+"/two"
	g, _ := started(t, echoAt("one", one, "")+echoAt("two", two, ""))
	defer stopGateway(t, g)
	a, b := mustEcho(t, ip, one), mustEcho(t, ip, two)
	v := g.steering()
	if err := v.StopService("one"); err != nil {
		t.Fatal(err)
	}
	if code := closed(t, a); code != 1001 {
		t.Errorf("closed with %d", code)
	}
	if dials(t, ip, one) {
		t.Error("a stopped service takes clients")
	}
	echoes(t, b, "still here")
	if s := g.services.Services()[0]; s.State != "stopped" {
		t.Errorf("state %q", s.State)
	}
	g.backendsChanged(false, g.services.list[0].serviceState)
	g.backendsChanged(true, g.services.list[0].serviceState)
	if dials(t, ip, one) {
		t.Error("the return of its back end started a service that an operator had stopped")
	}
	if err := v.StartService("one"); err != nil || !dials(t, ip, one) {
		t.Errorf("%v: the service was not started again", err)
	}
	if v.StartService("one") == nil || v.StopService("three") == nil {
		t.Error("what changes nothing is no error")
	}
}
