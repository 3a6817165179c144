//go:build linux

package endings

import (
	"cmp"
	"context"
	"net"
	"net/url"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/gobwas/ws"

	"github.com/kzfast/kzfast/e2e/harness"
)

// A path says which gateways stand between the client and the backend.
type path string

const (
	oneGateway path = "one gateway"
	tunnel     path = "tunnel"
	tiers      path = "two tiers"
	relay      path = "relay"
)

// A setup describes the gateways of a case. Its lists alternate between names and values.
type setup struct {
	path            path   // empty is oneGateway
	client, backend string // the schemes; empty is ws
	properties      []string
	gateway         []string // children of kz:gateway
}

// A site is a running setup with its backend.
type site struct {
	*harness.Rig
	setup
	front       *harness.Member // the gateway that the client connects to
	backendAddr string
	listener    net.Listener
	accepted    chan *peer
}

func (s setup) start(t *testing.T) *site {
	s.path, s.client, s.backend = cmp.Or(s.path, oneGateway), cmp.Or(s.client, "ws"), cmp.Or(s.backend, "ws")
	if s.client == "ws" && s.backend == "tcp" {
		s.properties = append(s.properties, "kz:outage", "failure") // a FIN is the regular end of these backends
	}
	members := 2
	if s.path == oneGateway {
		members = 1
	}
	site := &site{Rig: harness.NewRig(t, members), setup: s, accepted: make(chan *peer, 16)}
	site.front, site.backendAddr = site.Members[0], net.JoinHostPort(site.Network+".250", harness.Itoa(harness.FreePort()))
	site.listen()
	site.startGateways()
	return site
}

func (s *site) startGateways() {
	for i, xml := range s.configs() {
		m := s.Members[i]
		xml = `<gateway-config xmlns:kz="urn:kzfast:config:1" kz:defaults="1.5">` + xml +
			harness.Elements("kz:gateway", harness.Elements("kz:loops", "1")+harness.Elements(s.gateway...)) + "</gateway-config>\n"
		if err := os.WriteFile(filepath.Join(s.Dir, m.Name+".xml"), []byte(xml), 0o600); err != nil {
			s.T.Fatal(err)
		}
		s.LaunchAgain(m)
		m.WaitFor(harness.Started, m.Began, harness.Patience)
	}
	switch s.path {
	case relay:
		s.front.WaitFor("target list: [ws://"+s.Members[1].Addr(), 0, harness.Patience)
		s.SeeOneAnother()
	case tunnel:
		s.Members[1].WaitFor("tunnel opened", 0, harness.Patience)
	}
}

// configs returns the services of each gateway. Between two gateways, a session has the protocol of the backend.
func (s *site) configs() []string {
	public, backend := uri(s.client, s.front.Addr()), uri(s.backend, s.backendAddr)
	if s.path == oneGateway {
		return []string{s.proxy(public, backend, true)}
	}
	inner, key := uri(s.backend, s.Members[1].Addr()), harness.ClusterKey(s.T)
	switch s.path {
	case tunnel:
		name, endpoint := uri(s.backend, "inner.test:80"), net.JoinHostPort(s.front.IP, harness.Itoa(harness.FreePort()))
		options := harness.Elements("kz:reverse", "ws://"+endpoint+"/tunnel", "kz:reverse.key", key)
		return []string{s.proxy(public, name, true, "connect-options", options), s.proxy(name, backend, false, "accept-options", options)}
	case relay:
		return []string{s.member(0, key), s.member(1, key) + s.proxy(inner+"inner", backend, true, "balance", public)}
	default:
		return []string{s.proxy(public, inner, true), s.proxy(uri(s.backend, "0.0.0.0:"+harness.Itoa(s.Port)), backend, false,
			"accept-options", harness.Elements("tcp.bind", s.Members[1].Addr()))}
	}
}

func (s *site) proxy(accept, connect string, facesClient bool, more ...string) string {
	if facesClient {
		more = append(more, "properties", harness.Elements(s.properties...))
	}
	return harness.Elements("service", harness.Elements("name", "app", "accept", accept, "connect", connect, "type", "proxy")+harness.Elements(more...))
}

// member returns the cluster element of a member, and a balancer that relays.
func (s *site) member(i int, key string) string {
	m := s.Members[i]
	return harness.Elements(
		"cluster", harness.Elements("name", s.Cluster, "accept", m.ID(), "connect", s.Connects(i)[0], "kz:name", m.Name, "kz:key-file", key),
		"service", harness.Elements("name", "balancer", "accept", uri("ws", s.front.Addr()), "type", "balancer")+
			harness.Props("kz:balancer.mode", "relay")+harness.Options("ws.bind", m.Addr()))
}

func uri(scheme, addr string) string {
	if scheme == "tcp" {
		return "tcp://" + addr
	}
	return scheme + "://" + addr + "/"
}

// listen starts the backend, also again after its listener was closed.
func (s *site) listen() {
	l, err := (&net.ListenConfig{Control: shrinkBuffers, KeepAlive: -1}).Listen(s.Ctx, "tcp4", s.backendAddr)
	if err != nil {
		s.T.Fatal(err)
	}
	s.listener = l
	s.T.Cleanup(func() { l.Close() })
	go func() {
		for c, err := l.Accept(); err == nil; c, err = l.Accept() {
			context.AfterFunc(s.Ctx, func() { c.Close() })
			go s.admit(&peer{socket: &socket{TCPConn: c.(*net.TCPConn)}, t: s.T, name: "backend"})
		}
	}()
}

// admit passes a session on to the test, and drops a health check. A session over TCP begins with a byte from the client.
func (s *site) admit(p *peer) {
	var err error
	if s.backend == "ws" {
		p.side = ws.StateServerSide
		_, err = ws.Upgrade(p.socket)
	} else {
		_, err = p.Read(make([]byte, 1))
	}
	if err != nil {
		p.Close()
		return
	}
	s.accepted <- p
}

// connect opens a session.
func (s *site) connect() (client, backend *peer) {
	c, err := dialSocket(s.Ctx, s.front.Addr())
	if err != nil {
		s.T.Fatal(err)
	}
	s.T.Cleanup(func() { c.Close() })
	client = &peer{socket: c, t: s.T, name: "client"}
	if s.client == "ws" {
		client.side = ws.StateClientSide
		c.SetReadDeadline(harness.Deadline())
		if _, _, err := (ws.Dialer{}).Upgrade(c, &url.URL{Scheme: "ws", Host: s.front.Addr(), Path: "/"}); err != nil {
			s.T.Fatal(err)
		}
	}
	if s.backend == "tcp" {
		client.send(1, 1)
	}
	backend = harness.Await(s.T, s.accepted)
	time.Sleep(transitTime) // for the backend's response, and for the acknowledgement of the first byte
	return client, backend
}
