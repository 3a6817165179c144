package cluster

import (
	"crypto/tls"
	"crypto/x509"
	"io"
	"log/slog"
	"net"
	"net/netip"
	"testing"
	"time"

	"github.com/kzfast/kzfast/internal/testutil/recorded"
	"github.com/kzfast/kzfast/internal/testutil/testkit"
)

// The attachments of the latest release are found in their records.
func TestRecordedAttachment(t *testing.T) {
	recorded.Test(t, recorded.Format{Name: "record-with-attachment", Write: func() []byte {
		return sampleRecord().withAttachment([]byte("the attachment")).raw
	}, Read: func(b []byte) (any, error) {
		r, err := parseRecord(b)
		if err != nil {
			return nil, err
		}
		return map[string]any{"record": valuesOf(r), "attachment": r.attachment}, nil
	}})
}

// sampleCluster has a key, and is not started.
func sampleCluster() *Cluster {
	return newCluster(Options{
		Name: "sample", Keys: [][]byte{[]byte("0123456789abcdef")},
		Advertise: netip.MustParseAddrPort("127.0.0.4:5942"), Logger: slog.New(slog.DiscardHandler),
	}, nil)
}

// The latest release can prove the cluster key. A TLS handshake cannot be replayed, so a sample holds what the caller
// presents: the first byte, the protocol name and the certificate.
func TestRecordedCredentials(t *testing.T) {
	c := sampleCluster()
	for name, kind := range map[string]struct {
		*memberTLS
		first byte
	}{
		"secret-credentials":        {c.calls.secrets.memberTLS, secretByte},
		"backend-relay-credentials": {c.backendRelays.memberTLS, BackendRelayByte},
	} {
		recorded.Test(t, recorded.Format{Name: name, Write: func() []byte {
			return append(appendName([]byte{kind.first}, kind.clientConfig(c.name).NextProtos[0]), kind.keys[0].cert.Certificate[0]...)
		}, Read: func(b []byte) (any, error) {
			protocol, der := cutName(b[1:])
			cert, err := x509.ParseCertificate(der)
			if err != nil {
				return nil, err
			}
			err = kind.serverConfig.VerifyConnection(tls.ConnectionState{NegotiatedProtocol: protocol, PeerCertificates: []*x509.Certificate{cert}})
			return map[string]any{"first byte is known": b[0] == kind.first, "protocol": protocol}, err
		}})
	}
}

// Their secret messages are understood. The sample is what travels within TLS.
func TestRecordedSecret(t *testing.T) {
	c := sampleCluster()
	connect := func() (client, server *tls.Conn) {
		here, there := net.Pipe()
		t.Cleanup(func() { here.Close() })
		there.SetDeadline(time.Now().Add(patience))
		return tls.Client(here, c.calls.secrets.clientConfig(c.name)), tls.Server(there, c.calls.secrets.serverConfig)
	}
	recorded.Test(t, recorded.Format{Name: "secret-message", Write: func() []byte {
		client, server := connect()
		go writeSecret(client, []byte("the message"))
		return testkit.Must(io.ReadAll(server))
	}, Read: func(b []byte) (any, error) {
		client, server := connect()
		go func() {
			client.Write(b)
			client.CloseWrite()
		}()
		message, err := readSecret(server)
		return map[string]any{"message": message}, err
	}})
}
