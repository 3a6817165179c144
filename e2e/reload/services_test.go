//go:build linux

package reload

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"sync"
	"syscall"
	"testing"

	"github.com/kzfast/kzfast/e2e/harness"
	"github.com/kzfast/kzfast/e2e/harness/backend"
)

// TestReloadServices reloads a member five times while numbers run through all that stands
// behind conversations: back ends of every kind, subscribers that are behind, datagrams. Each
// number arrives once and in order, and no connection is made again.
func TestReloadServices(t *testing.T) { harness.BothWays(t, testReloadServices) }

func testReloadServices(t *testing.T) {
	const reloads, round = 5, 200 // numbers that are broadcast around each
	r := harness.NewRig(t, 1)
	ip, behind := r.Members[0].IP, r.Network+".240"
	store, authority := harness.MakeCertificate(t, ip, behind)
	cert, err := tls.LoadX509KeyPair(store, store)
	if err != nil {
		t.Fatal(err)
	}
	st := backend.NewStation(t, behind)
	plainBack := harness.NewServer(t, behind, harness.TCPEcho)
	sealedBack := harness.NewServer(t, behind, func(c net.Conn) { harness.TCPEcho(tls.Server(c, &tls.Config{Certificates: []tls.Certificate{cert}})) })
	wsBack := harness.WSBackend(t, behind, func(_ *http.Request, c *harness.WSConn) {
		for {
			first, p, err := c.RawFrame()
			if err != nil || first&0x0f == harness.OpClose {
				return
			}
			c.Reply(first, p)
		}
	})
	raw, sealed, datagrams := harness.Itoa(harness.FreePort()), harness.Itoa(harness.FreePort()), harness.Itoa(harness.FreePort())
	m := r.Run(0, "<security><keystore>"+harness.Elements("type", "PEM", "file", store)+"</keystore><truststore>"+harness.Elements("type", "PEM", "file", authority)+"</truststore></security>"+
		backend.BroadcastOf("/news", "tcp://"+st.Addr, "kz:maximum.pending.bytes", "8M")+
		harness.ProxyTo("/tcp", "tcp://"+plainBack.Addr)+harness.ProxyTo("/ws", "ws://"+wsBack.Addr+"/")+harness.ProxyTo("/tls", "ssl://"+sealedBack.Addr)+
		harness.ProxyTo("/prepared", "tcp://"+plainBack.Addr, "prepared.connection.count", "3")+
		"<service><name>raw</name><accept>tcp://{ip}:"+raw+"</accept><connect>tcp://"+plainBack.Addr+"</connect><type>proxy</type></service>"+
		"<service><name>sealed</name><accept>ssl://{ip}:"+sealed+"</accept><type>echo</type></service>"+
		"<service><name>datagrams</name><accept>udp://{ip}:"+datagrams+"</accept><connect>tcp://"+plainBack.Addr+"</connect><type>proxy</type></service>")
	st.Heard(1)

	var echoers []*backend.Echoer
	for i := range 4 {
		for _, path := range []string{"/tcp", "/ws", "/tls", "/prepared"} {
			echoers = append(echoers, backend.OverWebSocket(fmt.Sprint(path, " ", i), m.Connect(t, path)))
		}
		roots := x509.NewCertPool()
		roots.AppendCertsFromPEM(harness.ReadFile(t, authority))
		tcp, err1 := harness.Plain(ip + ":" + raw)
		ssl, err2 := tls.Dial("tcp4", ip+":"+sealed, &tls.Config{RootCAs: roots})
		udp, err3 := net.Dial("udp4", ip+":"+datagrams)
		if err := errors.Join(err1, err2, err3); err != nil {
			t.Fatal(err)
		}
		for _, c := range []io.Closer{tcp, ssl, udp} {
			t.Cleanup(func() { c.Close() })
		}
		echoers = append(echoers, backend.OverStream(fmt.Sprint("tcp accept ", i), 20, tcp), backend.OverStream(fmt.Sprint("ssl accept ", i), 20, ssl), backend.OverStream(fmt.Sprint("udp accept ", i), 4, udp))
	}
	stop := make(chan struct{})
	for _, e := range echoers {
		e.Result = make(chan error, 1)
		go e.Run(stop)
	}

	// Of the subscribers every fifth is always a round behind.
	type subscriber struct {
		*harness.WSConn
		backend.Counter
	}
	var subscribers [50]subscriber
	for i := range subscribers {
		subscribers[i].WSConn = m.Connect(t, "/news")
		if i%5 == 0 {
			_ = subscribers[i].Conn.(*net.TCPConn).SetReadBuffer(64 << 10)
		}
	}
	hear := func(to int, who func(i int) bool) {
		var all sync.WaitGroup
		for i := range subscribers {
			if s := &subscribers[i]; who(i) {
				all.Go(func() {
					_ = s.SetReadDeadline(harness.Deadline())
					if err := s.Until(to, s.WSConn.Next); err != nil {
						t.Errorf("subscriber %d: %v", i, err)
					}
				})
			}
		}
		all.Wait()
	}
	for n := range reloads {
		said := make(chan struct{})
		from := m.Mark()
		go func() {
			defer close(said)
			for i := range round {
				if i == round/2 {
					m.Signal(syscall.SIGHUP)
				}
				st.Say(backend.Numbered(n*round + i))
			}
		}()
		hear((n+1)*round, func(i int) bool { return i%5 != 0 })
		<-said
		m.WaitFor(" connections kept", from, harness.Patience)
		hear(n*round, func(i int) bool { return i%5 == 0 })
	}
	hear(reloads*round, func(int) bool { return true })
	close(stop)
	for _, e := range echoers {
		if err := <-e.Result; err != nil {
			t.Errorf("%s: %v", e.Name, err)
		} else if e.Heard.Next.Load() < reloads {
			t.Errorf("%s: only %d numbers", e.Name, e.Heard.Next.Load())
		}
	}
	if n := strings.Count(m.Text(m.Began), " connections kept, none closed"); n != reloads {
		t.Errorf("%d of %d reloads closed no connection", n, reloads)
	}
	if n := len(st.Server.Conns); n != 1 {
		t.Errorf("the source of the broadcast was connected %d times", n)
	}
}
