//go:build linux

package reload

import (
	"errors"
	"strings"
	"testing"

	"github.com/kzfast/kzfast/e2e/harness"
	"github.com/kzfast/kzfast/e2e/harness/backend"
)

// TestReloadPipes reloads a member while numbers run through pipes, over each of which other
// protocols are spoken, and through datagrams to a back end. Each number arrives once and in order.
func TestReloadPipes(t *testing.T) { harness.BothWays(t, testReloadPipes) }

func testReloadPipes(t *testing.T) {
	const reloads = 3
	r := harness.NewRig(t, 1)
	ip := r.Members[0].IP
	back := harness.NewServer(t, r.Network+".240", harness.TCPEcho)
	store, authority := harness.MakeCertificate(t, ip, "inside.example.com")
	datagrams := backend.UDPEcho(t, r.Network+".240")
	raw := harness.Itoa(harness.FreePort())
	through := func(option, pipe string) string { return harness.Options(option, "pipe://"+pipe) }
	m := r.Run(0, "<security><keystore>"+harness.Elements("type", "PEM", "file", store)+"</keystore><truststore>"+harness.Elements("type", "PEM", "file", authority)+"</truststore></security>"+
		"<service><name>broker</name><accept>pipe://broker</accept><connect>tcp://"+back.Addr+"</connect><type>proxy</type></service>"+
		harness.ProxyTo("/pipe", "pipe://broker")+harness.ProxyTo("/udp", "udp://"+datagrams)+
		"<service><name>raw</name><accept>tcp://{ip}:"+raw+"</accept><connect>pipe://broker</connect><type>proxy</type></service>"+
		"<service><name>inside</name><accept>ws://inside.example.com/</accept><connect>pipe://broker</connect><type>proxy</type>"+through("http.transport", "inside")+"</service>"+
		strings.Replace(harness.ProxyTo("/ws", "ws://inside.example.com/"), "</service>", "<connect-options><http.transport>pipe://inside</http.transport></connect-options></service>", 1)+
		"<service><name>sealed</name><accept>ssl://inside.example.com:1</accept><type>echo</type>"+through("ssl.transport", "sealed")+"</service>"+
		strings.Replace(harness.ProxyTo("/tls", "ssl://inside.example.com:1"), "</service>", "<connect-options><ssl.transport>pipe://sealed</ssl.transport></connect-options></service>", 1))

	udp := backend.OverWebSocket("/udp", m.Connect(t, "/udp"))
	udp.Ahead = 4 // what the kernel holds for a back end that is slow
	echoers := []*backend.Echoer{udp}
	for range 5 {
		for _, path := range []string{"/pipe", "/ws", "/tls"} {
			echoers = append(echoers, backend.OverWebSocket(path, m.Connect(t, path)))
		}
		c, err := harness.Plain(ip + ":" + raw)
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { c.Close() })
		echoers = append(echoers, backend.OverStream("tcp", 20, c))
	}
	stop := make(chan struct{})
	for _, e := range echoers {
		e.Result = make(chan error, 1)
		go e.Run(stop)
	}
	for range reloads {
		m.Reload()
	}
	close(stop)
	var errs []error
	for _, e := range echoers {
		errs = append(errs, <-e.Result)
	}
	if err := errors.Join(errs...); err != nil {
		t.Error(err)
	}
	if n := strings.Count(m.Text(m.Began), " connections kept, none closed"); n != reloads {
		t.Errorf("%d of %d reloads closed no connection", n, reloads)
	}
}

// TestReloadPipeDial: clients that come while a member is reloaded find what stands behind a pipe.
func TestReloadPipeDial(t *testing.T) { harness.BothWays(t, testReloadPipeDial) }

func testReloadPipeDial(t *testing.T) {
	r := harness.NewRig(t, 1)
	m := r.Run(0, "<service><name>inside</name><accept>pipe://inside</accept><type>echo</type></service>"+harness.ProxyTo("/pipe", "pipe://inside"))
	stop, results := make(chan struct{}), make(chan error)
	const clients = 8
	for range clients {
		go func() { results <- knockOn(m, "/pipe", stop) }()
	}
	for range 3 {
		m.Reload()
	}
	close(stop)
	for range clients {
		if err := <-results; err != nil {
			t.Error(err)
		}
	}
}

// knockOn has one client after another say something, until stop is closed.
func knockOn(m *harness.Member, path string, stop <-chan struct{}) error {
	for {
		select {
		case <-stop:
			return nil
		default:
		}
		c, _, err := harness.Knock(harness.Plain, m.Addr(), "ws://"+m.Addr()+path)
		if err != nil {
			return err
		}
		err = c.Send(0x02, []byte("hello"))
		if err == nil {
			_, err = c.Next()
		}
		c.Close()
		if err != nil {
			return err
		}
	}
}
