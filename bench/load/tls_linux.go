package load

import (
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"io"
	"iter"
	"net"
	"os"
	"time"
)

// A tlsConn puts TLS 1.3 on a conn. crypto/tls reads and writes memory here, never the
// socket. Its handshake waits for the server's answers, so it is a coroutine, and all
// connections stay on the generator's thread.
type tlsConn struct {
	g     *generator
	c     *conn
	lib   *tls.Conn
	in    []byte                  // received, not read by lib yet
	next  func() (struct{}, bool) // continues the handshake; false when it has ended
	stop  func()
	yield func(struct{}) bool // leaves the handshake until more has come; nil when it has ended
	err   error               // of the handshake
}

// errNoInput makes crypto/tls return and try again later, as it is temporary.
var errNoInput net.Error = noInput{}

type noInput struct{}

func (noInput) Error() string   { return "no input" }
func (noInput) Timeout() bool   { return true }
func (noInput) Temporary() bool { return true }

// tlsConfig accepts no server but the one with the certificate in file. Every server
// gets the same work: one group and one cipher suite, which all of them have.
func (g *generator) tlsConfig(file string) (*tls.Config, error) {
	text, err := os.ReadFile(file)
	if err != nil {
		return nil, err
	}
	block, _ := pem.Decode(text)
	if block == nil || block.Type != "CERTIFICATE" {
		return nil, fmt.Errorf("%s: does not begin with a certificate in PEM", file)
	}
	cert, err := x509.ParseCertificate(block.Bytes)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", file, err)
	}
	var protocols []string
	if g.o.Kind == "h2" {
		protocols = []string{"h2"}
	}
	return &tls.Config{
		NextProtos:                  protocols,
		InsecureSkipVerify:          true, // compared below: no chain, no names
		MinVersion:                  tls.VersionTLS13,
		DynamicRecordSizingDisabled: true,
		CurvePreferences:            []tls.CurveID{tls.X25519},
		VerifyConnection: func(s tls.ConnectionState) error {
			if !s.PeerCertificates[0].Equal(cert) {
				return fmt.Errorf("the server shows the certificate of %q, not that in %s", s.PeerCertificates[0].Subject, file)
			}
			if s.CipherSuite != tls.TLS_AES_128_GCM_SHA256 {
				return fmt.Errorf("the server chose %s, want TLS_AES_128_GCM_SHA256", tls.CipherSuiteName(s.CipherSuite))
			}
			if s.DidResume {
				g.resumed++
			} else {
				g.full++
			}
			return nil
		},
	}, nil
}

// A lastSession is the session cache of one client of a cluster. As in package client, the session serves for any member,
// and outlasts a handshake that has failed at a dead one.
type lastSession struct{ state *tls.ClientSessionState }

func (s *lastSession) Get(string) (*tls.ClientSessionState, bool) { return s.state, s.state != nil }

func (s *lastSession) Put(_ string, state *tls.ClientSessionState) {
	if state != nil {
		s.state = state
	}
}

// shake starts the handshake of c, with first behind it.
func (g *generator) shake(c *conn, first []byte) {
	t := &tlsConn{g: g, c: c}
	t.lib = tls.Client(t, c.config)
	t.next, t.stop = iter.Pull(func(yield func(struct{}) bool) {
		t.yield = yield
		if t.err = t.lib.Handshake(); t.err == nil {
			t.flush()
			_, t.err = t.lib.Write(first)
		}
		t.yield = nil
	})
	c.tls = t
	t.next()
	t.flush()
}

// data takes what the server sent and gives the driver what was in it.
func (t *tlsConn) data(p []byte) error {
	c := t.c
	t.in = p
	if t.yield != nil {
		_, more := t.next()
		t.flush()
		if more {
			return nil
		}
		if t.err != nil {
			t.g.close(c)
			return c.d.gone(c, fmt.Errorf("TLS handshake: %w", t.err))
		}
	}
	for c.tls == t { // until the driver closes it
		n, err := t.lib.Read(t.g.plain)
		t.flush() // crypto/tls answers a KeyUpdate
		switch {
		case n > 0:
			err = c.d.data(c, t.g.plain[:n])
		case errors.Is(err, errNoInput):
			return nil
		default:
			t.g.close(c)
			return c.d.gone(c, err)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// end says goodbye, or gives up the handshake.
func (t *tlsConn) end() {
	if t.yield != nil {
		t.stop()
	} else {
		_ = t.lib.Close()
	}
	t.flush()
}

// write sends p in one piece, however many records it takes: as without TLS.
func (t *tlsConn) write(p []byte) {
	_, _ = t.lib.Write(p)
	t.flush()
}

// flush gives the kernel what crypto/tls has written.
func (t *tlsConn) flush() {
	if len(t.g.sealed) > 0 {
		t.g.put(t.c, t.g.sealed)
		t.g.sealed = t.g.sealed[:0]
	}
}

// Read implements [net.Conn] for crypto/tls, as do the methods below.
func (t *tlsConn) Read(p []byte) (int, error) {
	for len(t.in) == 0 {
		if t.yield == nil {
			return 0, errNoInput
		}
		if !t.yield(struct{}{}) {
			return 0, io.ErrUnexpectedEOF
		}
	}
	n := copy(p, t.in)
	t.in = t.in[n:]
	return n, nil
}

func (t *tlsConn) Write(p []byte) (int, error) {
	t.g.sealed = append(t.g.sealed, p...)
	return len(p), nil
}

func (t *tlsConn) Close() error                     { return nil }
func (t *tlsConn) LocalAddr() net.Addr              { return nil }
func (t *tlsConn) RemoteAddr() net.Addr             { return net.TCPAddrFromAddrPort(t.c.to) }
func (t *tlsConn) SetDeadline(time.Time) error      { return nil }
func (t *tlsConn) SetReadDeadline(time.Time) error  { return nil }
func (t *tlsConn) SetWriteDeadline(time.Time) error { return nil }
