package gateway

import (
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/kzfast/kzfast/internal/testutil/freeport"
)

// Like Django and Rails, the server refuses a host that it does not know, and redirects a request without a scheme.
func TestProbeLooksLikeAClient(t *testing.T) {
	t.Parallel()
	server := freeport.NewServer(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch {
		case r.Host != "shop.example.com":
			w.WriteHeader(http.StatusBadRequest)
		case r.Header.Get("X-Forwarded-Proto") != "http":
			w.WriteHeader(http.StatusMovedPermanently)
		}
	}))
	t.Cleanup(server.Close)
	for _, service := range []string{
		"<accept>http://shop.example.com/</accept><connect>http://%s/</connect><type>http.proxy</type><properties><use-forwarded>inject</use-forwarded>%s</properties><connect-options>",
		"<accept>ws://shop.example.com/</accept><connect>ws://%s/</connect><type>proxy</type><properties>%s</properties><connect-options><kz:connect.request>client</kz:connect.request>",
	} {
		service = fmt.Sprintf(service, server.Listener.Addr(), "<kz:connect.probe>/health</kz:connect.probe>")
		service = strings.Replace(service, "<connect-options>", "<accept-options><http.bind>"+freeport.At(t, "127.0.0.1")+"</http.bind></accept-options><connect-options>", 1)
		g := start(t, "<service><name>shop</name>"+service+"<kz:connect.host>public</kz:connect.host></connect-options></service>")
		b := g.services.list[0].upstreams()[0]
		eventually(t, "a probe has ended", func() bool { return b.Summary().Probes != [2]uint64{} })
		if f := b.Summary(); !f.Up {
			t.Errorf("%s: %s", f.URI, f.Error)
		}
	}
}

func TestClosedEventSourceReleasesItsBackendAtOnce(t *testing.T) {
	t.Parallel()
	at := freeport.At(t, "127.0.0.1")
	g := start(t, fmt.Sprintf("<service><name>news</name><accept>sse://%s/news</accept><connect>tcp://%s</connect><type>proxy</type>"+
		"<properties><kz:connect.maximum>1</kz:connect.maximum></properties></service>", at, newsroom(t)))
	for page := range 3 {
		c, err := net.DialTimeout("tcp", at, patience)
		if err != nil {
			t.Fatal(err)
		}
		_ = c.SetDeadline(time.Now().Add(patience))
		_, _ = io.WriteString(c, "GET /news HTTP/1.1\r\nHost: "+at+"\r\n"+accepts+"\r\n\r\n")
		for got, buf := "", make([]byte, 4096); !strings.Contains(got, "data:"); {
			n, err := c.Read(buf)
			if err != nil {
				t.Fatalf("page %d got %q: %v", page, got, err)
			}
			got += string(buf[:n])
		}
		_ = c.Close()
	}
	eventually(t, "the backend has no connection", func() bool { return g.backEndsOf()[0].Sessions == 0 })
}

func TestMonitoredServiceKnowsItsHealthWithoutClients(t *testing.T) {
	t.Parallel()
	for _, service := range []string{
		"<accept>ws://%s/</accept><connect>tcp://%s</connect><type>proxy</type>",
		"<accept>http://%s/</accept><connect>http://%s/</connect><type>http.proxy</type>",
		"<accept>ws://%s/</accept><connect>tcp://%s</connect><type>broadcast</type>",
	} {
		t.Run(service[strings.LastIndex(service, "<type>"):], func(t *testing.T) {
			t.Parallel()
			back := freeport.At(t, "127.0.0.1")
			s := start(t, "<service><name>s</name>"+fmt.Sprintf(service, freeport.At(t, "127.0.0.1"), back)+"</service>").services.list[0]
			s.monitorHealth()
			eventually(t, "it is unhealthy", func() bool { return !s.isHealthy() })
			echoServer(t, back)
			eventually(t, "it is healthy", s.isHealthy)
		})
	}
}
