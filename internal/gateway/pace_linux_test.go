package gateway

import (
	"io"
	"net/http"
	"strings"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/testutil/freeport"
	"github.com/kzfast/kzfast/internal/testutil/integrity"
)

type socketOf struct {
	session.Transport
	fd int
}

func (s socketOf) Control(fn func(int) error) error { return fn(s.fd) }
func (socketOf) SetLimit(int)                       {}

// The kernel is told how fast a connection may be written to.
func TestConversationsArePaced(t *testing.T) {
	fd, err := unix.Socket(unix.AF_INET, unix.SOCK_STREAM, 0)
	if err != nil {
		t.Fatal(err)
	}
	defer unix.Close(fd)
	g, err := New(load(t, echoAt("slow", "ws://127.0.0.1:8001/", "<tcp.maximum.outbound.rate>300kB/s</tcp.maximum.outbound.rate>")+
		echoAt("unlimited", "ws://127.0.0.1:8001/b", "<tcp.maximum.outbound.rate>4294967295</tcp.maximum.outbound.rate>")), Options{})
	if err != nil {
		t.Fatal(err)
	}
	defer stopGateway(t, g)
	tune := func(name string) func(int) error {
		return g.services.byConf[g.cfg.Service(name)].routes[0].Options.Tune
	}
	slow := session.Route{Options: session.Options{Tune: tune("slow")}}
	slow.Tune(socketOf{fd: fd})
	if got, err := unix.GetsockoptUint64(fd, unix.SOL_SOCKET, unix.SO_MAX_PACING_RATE); err != nil || got != 300000 {
		t.Errorf("pacing rate %d, %v; want 300000", got, err)
	}
	if tune("unlimited") != nil {
		t.Error("a rate that is none is set")
	}
}

// The answers that http.proxy passes on have the pace of their accept, too.
func TestPassedPagesArePaced(t *testing.T) {
	t.Parallel()
	ip := freeport.Loopback("127.0.0.63")
	text := strings.Repeat("0123456789", 60_000)
	back := freeport.NewServer(t, http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { io.WriteString(w, text) }))
	defer back.Close()
	at := freeport.At(t, ip)
	start(t, "<service><name>proxy</name><accept>http://"+at+"/</accept><connect>"+back.URL+"/</connect><type>http.proxy</type>"+
		"<accept-options><tcp.maximum.outbound.rate>1MB/s</tcp.maximum.outbound.rate></accept-options></service>")
	began := time.Now()
	if got := body(t, get(t, at, "/", at)); got != text {
		t.Fatalf(integrity.Marker+"%d bytes, want %d", len(got), len(text))
	}
	if took := time.Since(began); took < 100*time.Millisecond {
		t.Errorf("600 kB at 1 MB/s took %v", took)
	}
}
