package gateway

import (
	"bytes"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/kzfast/kzfast/internal/certs"
	"github.com/kzfast/kzfast/internal/certs/acme"
	"github.com/kzfast/kzfast/internal/gateway/check"
	"github.com/kzfast/kzfast/internal/testutil/freeport"
	"github.com/kzfast/kzfast/internal/testutil/testkit"
)

// A member starts with a damaged certificate, and another member has not responded yet. Only the handshakes that need the
// missing certificate wait for it.
func TestHandshakesWaitForACertificateOnItsWay(t *testing.T) {
	t.Parallel()
	const ip, host, other = "127.0.0.1", "gw.example.com", "other.example.com"
	clusterKey, addr := filepath.Join(t.TempDir(), "cluster.key"), freeport.At(t, ip)
	testkit.Must(0, os.WriteFile(clusterKey, []byte("MDEyMzQ1Njc4OWFiY2RlZjAxMjM0NTY3ODlhYmNkZWY=\n"), 0o600))
	cfg := load(t, fmt.Sprintf(`<cluster><name>c</name><accept>tcp://%s</accept><connect>tcp://%s</connect><kz:key-file>%s</kz:key-file></cluster>
<service><name>echo</name><accept>wss://%s/</accept><accept>wss://%s/</accept><type>echo</type><accept-options><wss.bind>%s</wss.bind></accept-options></service>
<security>%s<kz:acme><kz:directory>%s</kz:directory></kz:acme></security>`,
		freeport.At(t, ip), freeport.At(t, ip), clusterKey, host, other, addr, store(t, "keystore", testkit.NewIdentity(other)), nowhere))
	o, _ := check.Obtaining(cfg)
	file, key := o.Files(host)
	testkit.Must(0, errors.Join(o.MakeFolders(), os.WriteFile(file, make([]byte, 100), 0o600), os.WriteFile(key, nil, 0o600)))
	g := testkit.Must(New(cfg, Options{Logger: testLogger(t)}))
	g.acme.Hear("peer", acme.Unheard)
	testkit.Must(0, g.Start(t.Context()))
	defer stopGateway(t, g)

	handshake := func(name string, sent chan struct{}) string {
		raw, err := net.Dial("tcp", addr)
		if err != nil {
			return err.Error()
		}
		defer raw.Close()
		c := tls.Client(signalingConn{raw, sent}, &tls.Config{ServerName: name, InsecureSkipVerify: true})
		if err := c.Handshake(); err != nil {
			return err.Error()
		}
		return strings.Join(c.ConnectionState().PeerCertificates[0].DNSNames, " ")
	}
	pair, _, err := certs.Make(time.Now().AddDate(0, 3, 0), host)
	testkit.Must(0, err)
	sent, got := make(chan struct{}, 1), make(chan string, 1)
	go func() { got <- handshake(host, sent) }()
	select {
	case <-sent:
	case result := <-got:
		got <- result
	}
	if name := handshake(other, nil); name != other {
		t.Errorf("a host that has its certificate gets %q", name)
	}
	cut := bytes.Index(pair, []byte("-----BEGIN PRIVATE KEY"))
	testkit.Must(0, errors.Join(os.WriteFile(key, pair[cut:], 0o600), os.WriteFile(file, pair[:cut], 0o600)))
	g.stores.RefreshKeys()
	if name := <-got; name != host {
		t.Errorf("the early client gets %q", name)
	}
}

// A signalingConn signals after each write.
type signalingConn struct {
	net.Conn
	sent chan struct{}
}

func (c signalingConn) Write(p []byte) (int, error) {
	n, err := c.Conn.Write(p)
	select {
	case c.sent <- struct{}{}:
	default:
	}
	return n, err
}
