package cluster

import (
	"context"
	"crypto/ed25519"
	"crypto/hmac"
	"crypto/rand"
	"crypto/sha256"
	"crypto/tls"
	"crypto/x509"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"math/big"
	"net"
	"slices"
	"strings"
	"sync"
	"time"
)

// A call is a connection between two members on which anything may be said. Behind its
// first byte, 0x43, it is TLS 1.3. Each side shows a certificate whose key is made of a
// cluster key, so nobody else can call or be called, read or change a word.
//
// Members may have several keys while these are changed one member after the other. The
// dialler offers each as an application protocol, which is a MAC of the name that it
// calls: a call cannot be led to another member. The acceptor takes the first that it
// has as well.
const (
	callByte    = 0x43
	callTimeout = 5 * time.Second // until both sides are proved
	callIdle    = 2 * time.Minute // that a stranger may say nothing

	maxCalls = 128 // accepted at the same time
)

// A Call is one end of a connection between two members.
type Call struct {
	net.Conn
	stream  *stream
	private bool
	end     func()
	idle    *time.Timer // nil: no limit
}

// Private reports whether the other end has proved a cluster key. Without one in the
// configuration it may be anybody's.
func (c *Call) Private() bool { return c.private }

// Read implements [net.Conn].
func (c *Call) Read(b []byte) (int, error) {
	c.stream.opening.Store(false)
	return c.said(c.Conn.Read(b))
}

// Write implements [net.Conn].
func (c *Call) Write(b []byte) (int, error) { return c.said(c.Conn.Write(b)) }

func (c *Call) said(n int, err error) (int, error) {
	if c.idle != nil && n > 0 {
		c.idle.Reset(callIdle)
	}
	return n, err
}

// Close implements [net.Conn].
func (c *Call) Close() error {
	if c.idle != nil {
		c.idle.Stop()
	}
	c.end()
	return c.Conn.Close()
}

// A callKey proves one cluster key.
type callKey struct {
	secret []byte
	cert   tls.Certificate
}

func newCallKey(secret []byte) callKey {
	key := ed25519.NewKeyFromSeed(secret)
	form := &x509.Certificate{SerialNumber: big.NewInt(1)}
	der, err := x509.CreateCertificate(rand.Reader, form, form, key.Public(), key)
	if err != nil {
		panic(err) // the form is ours
	}
	return callKey{secret, tls.Certificate{Certificate: [][]byte{der}, PrivateKey: key}}
}

// protocol stands for this key in a call to the member of that name.
func (k *callKey) protocol(name string) string {
	h := hmac.New(sha256.New, k.secret)
	io.WriteString(h, name)
	return hex.EncodeToString(h.Sum(nil)[:16])
}

// proved checks that the other side has this key too. TLS has checked that it can sign
// with the one that it shows.
func (k *callKey) proved(s *tls.ConnectionState) error {
	theirs, ok := s.PeerCertificates[0].PublicKey.(ed25519.PublicKey)
	if !ok || !theirs.Equal(k.cert.PrivateKey.(ed25519.PrivateKey).Public()) {
		return errors.New("the other side has not proved the cluster key")
	}
	return nil
}

// calls accepts the calls of other members. It is the cluster's [net.Listener].
type calls struct {
	self     net.Addr
	private  bool
	keys     []callKey
	accepts  *tls.Config
	incoming chan net.Conn
	places   chan struct{} // one entry for each call that was accepted and is open
	done     chan struct{}
	once     sync.Once
}

func newCalls(o *Options) *calls {
	l := &calls{
		self: net.TCPAddrFromAddrPort(o.Advertise), private: len(o.Keys) > 0,
		incoming: make(chan net.Conn), places: make(chan struct{}, maxCalls), done: make(chan struct{}),
	}
	for _, secret := range derive("ha-call-1", o.Name, o.Keys) {
		l.keys = append(l.keys, newCallKey(secret))
	}
	name := nameOf(o.Advertise)
	l.accepts = &tls.Config{
		MinVersion: tls.VersionTLS13, SessionTicketsDisabled: true, ClientAuth: tls.RequireAnyClientCert,
		NextProtos: l.protocols(name),
	}
	l.accepts.GetCertificate = func(hello *tls.ClientHelloInfo) (*tls.Certificate, error) {
		i := slices.IndexFunc(l.accepts.NextProtos, func(p string) bool { return slices.Contains(hello.SupportedProtos, p) })
		return &l.keys[max(i, 0)].cert, nil
	}
	l.accepts.VerifyConnection = func(s tls.ConnectionState) error { return l.proved(name, &s) }
	return l
}

func (l *calls) protocols(name string) (list []string) {
	for i := range l.keys {
		list = append(list, l.keys[i].protocol(name))
	}
	return list
}

// chosen is the key that both sides have agreed on, in a call to the member of that name.
func (l *calls) chosen(name string, s *tls.ConnectionState) *callKey {
	i := slices.Index(l.protocols(name), s.NegotiatedProtocol)
	if i < 0 {
		return nil
	}
	return &l.keys[i]
}

func (l *calls) proved(name string, s *tls.ConnectionState) error {
	k := l.chosen(name, s)
	if k == nil {
		return errors.New("no common cluster key")
	}
	return k.proved(s)
}

// dials is what the caller of the member of that name needs. It is for one call: it
// shows the key that the other side has shown before.
func (l *calls) dials(name string) *tls.Config {
	var k *callKey
	return &tls.Config{
		MinVersion: tls.VersionTLS13, NextProtos: l.protocols(name),
		InsecureSkipVerify: true, // VerifyConnection does it: there is no authority
		VerifyConnection: func(s tls.ConnectionState) error {
			k = l.chosen(name, &s)
			return l.proved(name, &s)
		},
		GetClientCertificate: func(*tls.CertificateRequestInfo) (*tls.Certificate, error) { return &k.cert, nil },
	}
}

// take makes a call of an incoming stream.
func (l *calls) take(s *stream) {
	t := tls.Server(s, l.accepts)
	ctx, cancel := context.WithTimeout(context.Background(), callTimeout)
	defer cancel()
	if t.HandshakeContext(ctx) != nil {
		s.Close()
		return
	}
	select {
	case l.places <- struct{}{}:
	default:
		s.Close()
		return
	}
	c := &Call{Conn: t, stream: s, private: l.private, end: sync.OnceFunc(func() { <-l.places })}
	if l.private {
		s.known()
	} else {
		c.idle = time.AfterFunc(callIdle, func() { s.Close() })
	}
	select {
	case l.incoming <- c:
	case <-l.done:
		c.Close()
	case <-ctx.Done(): // nobody accepts
		c.Close()
	}
}

// Accept implements [net.Listener].
func (l *calls) Accept() (net.Conn, error) {
	select {
	case c := <-l.incoming:
		return c, nil
	case <-l.done:
		return nil, net.ErrClosed
	}
}

// Close implements [net.Listener]. Calls that were accepted go on.
func (l *calls) Close() error {
	l.once.Do(func() { close(l.done) })
	return nil
}

// Addr implements [net.Listener].
func (l *calls) Addr() net.Addr { return l.self }

// Calls gives the calls of other members, each a [*Call]. It is always the same listener,
// and ends with Shutdown at the latest.
func (c *Cluster) Calls() net.Listener { return c.calls }

// Dial calls the member with an id, which accepts it by its [Cluster.Calls]. The
// connection is a [*Call] and ends with Shutdown at the latest.
func (c *Cluster) Dial(ctx context.Context, id string) (net.Conn, error) {
	name := strings.TrimPrefix(id, idOf(""))
	if !c.isOnline(name) {
		return nil, fmt.Errorf("call to %s: no such member is online", id)
	}
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	limit, _ := ctx.Deadline()
	s, err := c.mux.dial(name, time.Until(limit))
	if err != nil {
		return nil, fmt.Errorf("call to %s: %w", id, err)
	}
	t := tls.Client(s, c.calls.dials(name))
	if _, err = s.Write([]byte{callByte}); err == nil {
		err = t.HandshakeContext(ctx)
	}
	if err != nil {
		s.Close()
		return nil, fmt.Errorf("call to %s: %w", id, explainCall(err))
	}
	return &Call{Conn: t, stream: s, private: c.calls.private, end: func() {}}, nil
}

// explainCall says what an operator can do about a call that was refused.
func explainCall(err error) error {
	switch {
	case strings.Contains(err.Error(), "no application protocol"):
		return errors.New("the member has none of our cluster keys; give both the same kz:key-file")
	case errors.Is(err, io.EOF):
		return errors.New("the member does not respond to calls; it may run an older release, or be overloaded")
	}
	return err
}
