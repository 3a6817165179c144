//go:build linux

package storm

import (
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/kzfast/kzfast/e2e/harness"
	"github.com/kzfast/kzfast/e2e/harness/perimeter"
)

// A proxy is what stands between clients and backends: a service type of kzfast, or another product.
type proxy string

const (
	wsProxy   proxy = "proxy"
	httpProxy proxy = "http.proxy"
	nginx     proxy = "nginx"
	haproxy   proxy = "haproxy"
)

var (
	serviceTypes = []proxy{wsProxy, httpProxy}
	peers        = map[proxy]perimeter.Peer{
		nginx:   {Name: "nginx", Argv: perimeter.Nginx("")},
		haproxy: {Name: "HAProxy", Argv: perimeter.HAProxy("")},
	}
)

// A site is the running members and backends of a cell. They are on loopback addresses, unless the cell needs a lab.
// There, members and clients share host 0, and each backend has a host of its own.
type site struct {
	cell
	t        *testing.T
	rig      *harness.Rig
	lab      *harness.Lab
	backends []*backend

	survivors []*harness.Member
	victim    *harness.Member // has the clients before the storm

	keystore, authority string // PEM files of members and backends
	tlsConfig           *tls.Config
}

func newSite(t *testing.T, c cell) *site {
	t.Helper()
	members := max(c.survivors, 1)
	s := &site{cell: c, t: t, rig: harness.NewRig(t, members+1)}
	s.survivors, s.victim = s.rig.Members[:members], s.rig.Members[members]
	s.placeBackends()
	if c.clientTLS || c.backend.tls {
		s.makeCertificate()
	}
	for _, b := range s.backends {
		s.startBackend(b)
	}
	if peer, ok := peers[c.proxy]; ok {
		s.startPeers(peer)
	} else {
		s.startMembers()
	}
	return s
}

func (s *site) placeBackends() {
	replicas := max(s.replicas, 1)
	if s.backend.roundTrip > 0 || s.hostDies {
		s.lab = harness.NewLab(s.t, 1+replicas)
		s.rig.Spec.Shell = fmt.Sprintf(`exec ip netns exec %s "$0" "$@";`, s.lab.Namespace(0))
	}
	for host := 1; host <= replicas; host++ {
		ip := fmt.Sprintf("%s.%d", s.rig.Network, 100+host)
		if s.lab != nil {
			ip = s.lab.Address(host)
		}
		if s.backend.roundTrip > 0 {
			s.lab.Delay(0, host, s.backend.roundTrip)
		}
		s.backends = append(s.backends, &backend{ip: ip, addr: ip + ":" + harness.Itoa(s.rig.Port), host: host})
	}
}

func (s *site) makeCertificate() {
	hosts := s.rig.Hosts()
	for _, b := range s.backends {
		hosts = append(hosts, b.ip)
	}
	s.keystore, s.authority = harness.MakeCertificate(s.t, hosts...)
	s.tlsConfig = &tls.Config{RootCAs: x509.NewCertPool(), CurvePreferences: []tls.CurveID{tls.X25519}}
	s.tlsConfig.RootCAs.AppendCertsFromPEM(harness.ReadFile(s.t, s.authority))
}

// startPeers runs another product in the place of each member.
func (s *site) startPeers(peer perimeter.Peer) {
	var addrs []string
	for _, b := range s.backends {
		addrs = append(addrs, b.addr)
	}
	for _, m := range s.rig.Members {
		p := peer
		if m != s.victim { // a rate limit would only slow the setup
			p = s.edited(peer)
		}
		m.Process = (&perimeter.PeerDrill{T: s.t, Dir: harness.TestFolder(s.t), Front: m.Addr(), Backs: addrs}).Start(p)
	}
}

// edited returns peer with the cell's changes to its configuration file, which is the last argument of its command.
func (s *site) edited(peer perimeter.Peer) perimeter.Peer {
	return perimeter.Peer{Name: peer.Name, Argv: func(d *perimeter.PeerDrill) []string {
		argv := peer.Argv(d)
		file := argv[len(argv)-1]
		text := string(harness.ReadFile(s.t, file))
		for edit := range slices.Chunk(s.peerEdits, 2) {
			if !strings.Contains(text, edit[0]) {
				s.t.Fatalf("the configuration of %s lacks %q", peer.Name, edit[0])
			}
			text = strings.Replace(text, edit[0], edit[1], 1)
		}
		if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
			s.t.Fatal(err)
		}
		return argv
	}}
}

func (s *site) startMembers() {
	key := harness.ClusterKey(s.t)
	for i, m := range s.rig.Members {
		if s.release != nil {
			m.Program = s.release.Program(s.t)
		} else if s.upgradable && m != s.victim {
			m.Install(harness.Kzfast(s.t))
		}
		if err := os.WriteFile(filepath.Join(s.rig.Dir, m.Name+".xml"), []byte(s.config(i, key)), 0o600); err != nil {
			s.t.Fatal(err)
		}
		s.rig.LaunchAgain(m)
	}
	for _, m := range s.rig.Members {
		m.WaitFor(harness.Started, 0, harness.Patience)
	}
	s.rig.SeeOneAnother()
}

// config returns the file of member i. Unless the cell has properties, it sets no limit and no timeout.
func (s *site) config(i int, keyFile string) string {
	m := s.rig.Members[i]
	cluster := harness.Elements("name", s.rig.Cluster, "accept", m.ID())
	for _, other := range s.rig.Connects(i) {
		cluster += harness.Elements("connect", other)
	}
	cluster += harness.Elements("kz:name", m.Name, "kz:key-file", keyFile)

	service := harness.Elements("name", "app", "accept", s.uri(m.Addr(), s.clientTLS))
	for _, b := range s.backends {
		service += harness.Elements("connect", s.uri(b.addr, s.backend.tls))
	}
	service += harness.Elements("type", string(s.proxy))
	properties := slices.Clone(s.properties)
	if s.isSticky() {
		properties = append(properties, "kz:connect.policy", "hash", "kz:connect.hash", "cookie:session")
	} else if s.replicas > 1 {
		properties = append(properties, "kz:connect.policy", "least-connections")
	}
	if len(properties) > 0 {
		service += harness.Props(properties...)
	}

	body := harness.Elements("cluster", cluster, "service", service)
	if s.keystore != "" {
		body += harness.Elements("security", harness.Elements(
			"keystore", harness.Elements("type", "PEM", "file", s.keystore),
			"truststore", harness.Elements("type", "PEM", "file", s.authority)))
	}
	return `<gateway-config xmlns="http://xmlns.kaazing.org/2016/06/gateway" xmlns:kz="urn:kzfast:config:1" kz:defaults="1.4">` + body + "</gateway-config>\n"
}

// isSticky reports whether a cookie pins sessions to replicas.
func (c cell) isSticky() bool { return c.proxy == httpProxy && c.replicas > 1 && !c.oneRefuses }

func (c cell) uri(addr string, secure bool) string {
	scheme := "ws"
	if c.proxy == httpProxy {
		scheme = "http"
	}
	if secure {
		scheme += "s"
	}
	return scheme + "://" + addr + "/"
}

// dial connects from the members' host. A TLS handshake happens with the first write.
func (s *site) dial(addr string, secure bool) (net.Conn, error) {
	dial := harness.Dialer(harness.Plain)
	if s.lab != nil {
		dial = s.lab.Inside(0)
	}
	conn, err := dial(addr)
	if err != nil {
		return nil, err
	}
	conn.(*net.TCPConn).SetLinger(0) // thousands of ports in TIME_WAIT would slow the next cell
	if !secure {
		return conn, nil
	}
	config := s.tlsConfig.Clone()
	config.ServerName, _, _ = strings.Cut(addr, ":")
	return tls.Client(conn, config), nil
}

func (s *site) killVictim() { s.killGroup(s.victim) }

// killGroup kills the whole process group, because the peers have workers.
func (s *site) killGroup(m *harness.Member) {
	if err := syscall.Kill(-m.Cmd.Process.Pid, syscall.SIGKILL); err != nil {
		s.t.Fatal(err)
	}
}
