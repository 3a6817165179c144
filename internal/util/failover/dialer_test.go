package failover

import (
	"context"
	"io"
	"net"
	"net/http"
	"net/netip"
	"testing"
	"time"

	"github.com/kzfast/kzfast/internal/testutil/freeport"
	"github.com/kzfast/kzfast/internal/util/resolver"
)

// A name with several addresses is reached by one that answers, also when another one takes connections and
// says nothing.
func TestAddressesOfName(t *testing.T) {
	freeport.NeedLoopback(t, "127.0.0.2")
	works, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	_, port, _ := net.SplitHostPort(works.Addr().String())
	hangs, err := net.Listen("tcp", "127.0.0.2:"+port)
	if err != nil {
		t.Skip(err)
	}
	defer hangs.Close()
	s := &http.Server{Handler: http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { io.WriteString(w, "hello") })}
	go s.Serve(works)
	defer s.Close()

	d := &Dialer{Timeout: 10 * time.Second, Resolver: new(resolver.Resolver)}
	defer d.Resolver.Stop()
	d.Resolver.System = func(_ context.Context, _, host string) ([]netip.Addr, error) {
		list := []netip.Addr{netip.IPv6Loopback(), netip.MustParseAddr("127.0.0.3"), netip.MustParseAddr("127.0.0.1")}
		if host == "hangs" {
			list[1] = netip.MustParseAddr("127.0.0.2")
		}
		return list, nil
	}
	get := func(host string) error {
		client := http.Client{Timeout: 2 * time.Second, Transport: &http.Transport{DialContext: d.DialContext, DisableKeepAlives: true}}
		defer client.CloseIdleConnections()
		r, err := client.Get("http://" + host + ":" + port)
		if err == nil {
			r.Body.Close()
		}
		return err
	}
	if err := get("refuses"); err != nil {
		t.Error(err)
	}
	if err := get("hangs"); err == nil {
		t.Error("a silent address answers")
	}
	for end := time.Now().Add(10 * time.Second); get("hangs") != nil; {
		if time.Now().After(end) {
			t.Fatal("the silent address is asked again and again")
		}
	}
}
