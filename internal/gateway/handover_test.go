package gateway

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/kzfast/kzfast/internal/gateway/reload/dryrun"
	"github.com/kzfast/kzfast/internal/gateway/reload/upgrade"
	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/testutil/freeport"
	"github.com/kzfast/kzfast/internal/testutil/integrity"
	"github.com/kzfast/kzfast/internal/testutil/vendorclient"
)

// When the process cannot be replaced at the last moment, everything behind conversations goes on
// as it did.
func TestHandOverFails(t *testing.T) {
	ip := freeport.Loopback("127.0.0.53")
	datagrams, source, back := freeport.At(t, ip), freeport.At(t, ip), freeport.At(t, ip)
	port := freeport.New(t)
	echoServer(t, back)
	g := start(t, echoAt("echo", "udp://"+datagrams, "")+
		fmt.Sprintf("<service><name>news</name><accept>ws://%s:%d/news</accept><connect>udp://%s</connect><type>broadcast</type></service>", ip, port, source)+
		fmt.Sprintf("<service><name>proxy</name><accept>ws://%s:%d/proxy</accept><connect>tcp://%s</connect><type>proxy</type></service>", ip, port, back))
	news, err := dialAs(t, ip, fmt.Sprintf("ws://%s:%d/news", ip, port))
	if err != nil {
		t.Fatal(err)
	}
	proxied := mustEcho(t, ip, fmt.Sprintf("ws://%s:%d/proxy", ip, port))
	c, from := udpDial(t, datagrams), udpDial(t, source)
	for i := range 3 {
		said := fmt.Sprint("hello ", i)
		if _, err := from.Write([]byte(said)); err != nil {
			t.Fatal(err)
		}
		if m, err := news.Read(t.Context()); err != nil || string(m.Data) != said {
			t.Fatalf("%snews %q, %v", integrity.MarkRead(err), m.Data, err)
		}
		if got := datagram(t, c, said); got != said {
			t.Fatalf("got %q", got)
		}
		echoes(t, proxied, said)
		why := errors.New("no such program")
		if err := g.Upgrade(t.Context(), 1, &dryrun.Plan{Reads: byte(1 + i)}, func(state []byte, files []int) error {
			s, err := upgrade.ReadSnapshot(state, "next", &g.panics)
			if err != nil {
				return err
			}
			if len(s.UnknownFiles()) > len(s.LoopStates) || !inherited(s.Files, files) { // the spools are done with
				t.Errorf("of the files %v the next process knows %v, but not what %v are", files, s.Files, s.UnknownFiles())
			}
			return why
		}); err != why {
			t.Fatalf("handed over: %v", err)
		}
	}
	if n := g.Sessions(); n != 3 {
		t.Errorf("%d sessions, want 3", n)
	}
}

// inherited reports whether each of all is either listed in closeOnExec or stays open by itself.
func inherited(all, closeOnExec []int) bool {
	return !slices.ContainsFunc(all, func(fd int) bool {
		flags, err := unix.FcntlInt(uintptr(fd), unix.F_GETFD, 0)
		return err != nil || flags&unix.FD_CLOEXEC != 0 && !slices.Contains(closeOnExec, fd)
	})
}

// KAAZING Gateway's page is told to connect again: it reads the configuration only then.
func TestReloadOldCommandCenter(t *testing.T) {
	ip := freeport.Loopback("127.0.0.54")
	s := newStage(t)
	if err := os.WriteFile(s.users, []byte(`<jaas-config xmlns="http://xmlns.kaazing.com/jaas-config/centurion">
<user><name>admin</name><password>welcome</password><role-name>ADMINISTRATOR</role-name></user><role><name>ADMINISTRATOR</name></role></jaas-config>`), 0o600); err != nil {
		t.Fatal(err)
	}
	uri := fmt.Sprintf("ws://%s:%d/snmp", ip, freeport.New(t))
	g := start(t, "<service><name>SNMP</name><accept>"+uri+"</accept><type>management.snmp</type><realm-name>demo</realm-name>"+
		"<authorization-constraint><require-role>ADMINISTRATOR</require-role></authorization-constraint></service>"+s.realm("Application Basic", ""))
	ctx, cancel := context.WithTimeout(t.Context(), patience)
	defer cancel()
	c, err := vendorclient.Dial(ctx, uri, vendorclient.Options{Challenge: vendorclient.Basic("admin", "welcome")})
	if err != nil {
		t.Fatal(err)
	}
	defer c.Abort()
	_ = g.Upgrade(ctx, 1, new(dryrun.Plan), func([]byte, []int) error { return session.ErrStopped })
	var end *vendorclient.CloseError
	if _, err := c.Receive(ctx); !errors.As(err, &end) || end.Code != 1012 {
		t.Errorf("the page was told %v, want 1012", err)
	}
}
