package certs

import (
	"cmp"
	"crypto"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"slices"
	"strings"
	"sync/atomic"
	"time"
)

// Options names the files of a [Store]. Only File is required.
type Options struct {
	// Changed, if not nil, is called on the store's goroutine after changed files have been loaded.
	Changed func()

	File         string // a key store, or certificates in PEM
	Key          string // private keys in PEM, when File does not hold them
	Type         string // the declared store type, used only in messages; the real type is detected
	Password     string // the password of the store and its keys
	PasswordFile string // its first line replaces Password; it is watched like File
	Serving      bool   // the store serves TLS clients, so a file without a private key is an error
	Later        bool   // the files may be missing or damaged for now, and appear later
	At           string // the position in the configuration, such as "gateway.xml:41", to prefix errors with

	// Override may return contents that take the place of File and Key; see [Store.Refresh]. It may be nil.
	Override func() (file, key []byte)

	// Inherited, if not nil, holds the [Store.Contents] of another process, which Open reads instead of the files. The
	// store starts watching the files at the first [Store.Refresh], or by itself shortly afterwards.
	Inherited map[string][]byte

	// Hosts are the host names that clients request. If a changed file leaves one of them without a valid certificate,
	// the previous certificate stays in use.
	Hosts []string

	// More lists further files whose certificates are served too. Their Log, Inherited and More are ignored.
	More []Options

	Log *slog.Logger // nil: nothing is logged
}

// A Store holds certificates, and reloads them when their files change. Its methods are safe for any goroutine.
type Store struct {
	changed func()
	hosts   []string
	log     *slog.Logger
	current atomic.Pointer[snapshot]

	refused  atomic.Pointer[[]string] // the current errors of the files
	contents atomic.Pointer[map[string][]byte]

	reloader *reloader
	done     chan struct{}
	ended    chan struct{}
}

// A snapshot is what is served and trusted at one moment.
type snapshot struct {
	kind    string // the type of the first file
	list    []*tls.Certificate
	chains  map[*tls.Certificate][]*x509.Certificate
	from    map[*tls.Certificate]string   // the file that each certificate came from; see [Options.displayName]
	byName  map[string][]*tls.Certificate // by lower-case host name or wildcard, such as "*.example.com"
	trusted []*x509.Certificate
	pool    *x509.CertPool
	unused  []string
	until   time.Time // when the chains must be rebuilt, because a certificate becomes valid or expires
}

// Open reads the files. The caller closes the Store.
func Open(o Options) (*Store, error) {
	s := &Store{changed: o.Changed, hosts: o.Hosts, log: o.Log, done: make(chan struct{}), ended: make(chan struct{})}
	if s.log == nil {
		s.log = slog.New(slog.DiscardHandler)
	}
	f, read := newReloader(s, append([]Options{o}, o.More...)), reader(readFile)
	if o.Inherited != nil {
		read = readInherited(o.Inherited)
	} else {
		f.watch() // before reading, so that no change is missed
	}
	if err := f.load(time.Now(), read); err != nil {
		f.watcher.Close()
		return nil, err
	}
	s.reloader = f
	go f.run()
	return s, nil
}

// Refresh rereads the files and overrides, and returns once their contents are being served.
func (s *Store) Refresh() { s.reloader.refresh() }

// Contents returns the bytes of the files in use, by path, from which [Open] can build the same store. If the files
// have become unusable, they are the bytes of the last good read. The caller must not change them.
func (s *Store) Contents() map[string][]byte { return *s.contents.Load() }

// Close stops watching the files. The loaded certificates stay usable.
func (s *Store) Close() {
	close(s.done)
	<-s.ended
}

// newSnapshot combines the contents of the files.
func newSnapshot(files []*file, now time.Time) *snapshot {
	n := &snapshot{
		kind: files[0].contents.kind, chains: make(map[*tls.Certificate][]*x509.Certificate), from: make(map[*tls.Certificate]string),
		byName: make(map[string][]*tls.Certificate), pool: x509.NewCertPool(),
	}
	above := &authorities{bySubject: make(map[string][]*x509.Certificate)}
	for _, f := range files {
		above.add(f.contents.trusted)
		above.add(f.contents.intermediates)
		n.trusted = append(n.trusted, f.contents.trusted...)
		n.unused = append(n.unused, f.unused()...)
	}
	for _, f := range files {
		for _, p := range f.contents.pairs {
			n.add(above.chain(p.leaf, now), p.key, f.o.displayName(f.o.File))
		}
	}
	for _, t := range n.trusted {
		n.pool.AddCert(t)
	}
	n.until = above.next(now)
	return n
}

// add adds a certificate chain and its key to the served certificates.
func (n *snapshot) add(chain []*x509.Certificate, key crypto.PrivateKey, from string) {
	c := &tls.Certificate{PrivateKey: key, Leaf: chain[0]}
	for _, x := range chain {
		c.Certificate = append(c.Certificate, x.Raw)
	}
	n.list = append(n.list, c)
	n.chains[c], n.from[c] = chain, from
	for _, host := range Names(c.Leaf) {
		host = strings.ToLower(host)
		n.byName[host] = append(n.byName[host], c)
	}
}

// Names lists the hosts that a certificate is for. The common name counts only if there is no subject alternative name,
// as in old certificates.
func Names(c *x509.Certificate) []string {
	names := append([]string(nil), c.DNSNames...)
	for _, ip := range c.IPAddresses {
		names = append(names, ip.String())
	}
	if len(names) == 0 && c.Subject.CommonName != "" {
		names = append(names, c.Subject.CommonName)
	}
	return names
}

// name returns the name of a certificate for messages.
func name(c *x509.Certificate) string {
	if names := Names(c); len(names) > 0 {
		return strings.Join(names, " ")
	}
	return c.Subject.String()
}

// covering returns the certificates for host: exact matches first, then wildcards.
func (n *snapshot) covering(host string) []*tls.Certificate {
	host = strings.ToLower(strings.TrimSuffix(strings.Trim(host, "[]"), "."))
	_, domain, _ := strings.Cut(host, ".")
	return slices.Concat(n.byName[host], n.byName["*."+domain])
}

// fault returns why there is no acceptable certificate for host, or nil if there is one.
func (n *snapshot) fault(host string, now time.Time) error {
	list := n.covering(host)
	if len(list) == 0 {
		return fmt.Errorf("there is no certificate for %s", host)
	}
	for _, c := range list {
		if n.evaluate(c, now).Usable() {
			return nil
		}
	}
	return errors.New(n.evaluate(list[0], now).For(host))
}

// evaluate evaluates c with its chain, or alone if c is from an earlier snapshot.
func (n *snapshot) evaluate(c *tls.Certificate, now time.Time) Verdict {
	if chain := n.chains[c]; chain != nil {
		return Evaluate(chain, now)
	}
	return Evaluate([]*x509.Certificate{c.Leaf}, now)
}

// replaced reports whether every host of c has a certificate in a better state, as when an old certificate is stored
// next to its successor.
func (n *snapshot) replaced(c *tls.Certificate, now time.Time) bool {
	st := n.evaluate(c, now).State
	return !slices.ContainsFunc(Names(c.Leaf), func(host string) bool {
		return !slices.ContainsFunc(n.covering(host), func(other *tls.Certificate) bool { return n.evaluate(other, now).State < st })
	})
}

// retainUsable copies a host's certificates from the snapshot before into n if the host has a usable certificate only
// in before. That happens when a replacement file is for other hosts, has expired or is not valid yet. It checks the
// given hosts and the names in n's unusable certificates, and returns an error for each affected host.
func (n *snapshot) retainUsable(before *snapshot, hosts []string, now time.Time) (why []error) {
	hosts = slices.Clone(hosts)
	for _, c := range n.list {
		if !n.evaluate(c, now).Usable() {
			hosts = append(hosts, Names(c.Leaf)...)
		}
	}
	for _, host := range hosts {
		err := n.fault(host, now)
		if err == nil || before.fault(host, now) != nil {
			continue
		}
		why = append(why, err)
		for _, c := range before.covering(host) {
			if before.evaluate(c, now).Usable() {
				n.add(before.chains[c], c.PrivateKey, before.from[c])
			}
		}
	}
	return why
}

// Fault returns why there is no acceptable certificate for host: there is none at all, or it or one of its chain has
// expired or is not valid yet. It returns nil if there is an acceptable one.
func (s *Store) Fault(host string) error { return s.current.Load().fault(host, time.Now()) }

// Covers reports whether there is a certificate for host.
func (s *Store) Covers(host string) bool { return len(s.current.Load().covering(host)) > 0 }

// GetCertificate is for [tls.Config]. It chooses by the client's SNI name or, since IP addresses are never sent as SNI,
// by the local address. If no certificate matches, it falls back to the first usable one.
func (s *Store) GetCertificate(h *tls.ClientHelloInfo) (*tls.Certificate, error) {
	return s.choose(h, "")
}

// For returns a GetCertificate for an accept URI with that host, which falls back to the certificate of host.
func (s *Store) For(host string) func(*tls.ClientHelloInfo) (*tls.Certificate, error) {
	return func(h *tls.ClientHelloInfo) (*tls.Certificate, error) { return s.choose(h, host) }
}

func (s *Store) choose(h *tls.ClientHelloInfo, host string) (*tls.Certificate, error) {
	n, asked := s.current.Load(), h.ServerName
	if asked == "" && h.Conn != nil {
		asked, _, _ = net.SplitHostPort(h.Conn.LocalAddr().String())
	}
	able := *h
	able.ServerName = "" // otherwise SupportsCertificate would reject every certificate for an unknown host
	for _, list := range [][]*tls.Certificate{n.covering(asked), n.covering(host), n.list} {
		if len(list) > 0 {
			return n.pick(list, &able), nil
		}
	}
	return nil, fmt.Errorf("there is no certificate for %q", cmp.Or(h.ServerName, host))
}

// pick returns the first certificate that the client supports and that is valid now, since many stores keep an old
// certificate next to its successor. If there is none, it returns the best match, preferring one that the client
// supports.
func (n *snapshot) pick(list []*tls.Certificate, h *tls.ClientHelloInfo) *tls.Certificate {
	now, best, most := time.Now(), list[0], 0
	for _, c := range list {
		merit := 0
		if h.SupportsCertificate(c) == nil {
			merit += 2
		}
		if n.evaluate(c, now).Usable() {
			merit++
		}
		if merit == 3 { // none can be better, and for an unknown host the list is the whole store
			return c
		}
		if merit > most {
			best, most = c, merit
		}
	}
	return best
}

// Type returns the detected type of the first file: JKS, JCEKS, PKCS12, PKCS7, DER or PEM.
func (s *Store) Type() string { return s.current.Load().kind }

// Pool returns the currently trusted certificates: the entries without a key in a Java store, and all certificates in
// other files. The caller must not change it.
func (s *Store) Pool() *x509.CertPool { return s.current.Load().pool }

// Certificates lists the certificates with a key, in the order of the files.
// The caller must not change them.
func (s *Store) Certificates() []*tls.Certificate { return s.current.Load().list }

// Unused describes the parts of the files that are not used, such as a certificate with an unknown key type, each with
// its position and the reason. It lists ten per file, and counts the others.
func (s *Store) Unused() []string { return s.current.Load().unused }

// Refused returns the errors of files that have changed and become unusable. Their previous contents stay in use.
func (s *Store) Refused() []string { return *s.refused.Load() }

// Replaced reports whether clients can get a better certificate for each host of c, one of [Store.Certificates].
func (s *Store) Replaced(c *tls.Certificate, now time.Time) bool {
	return s.current.Load().replaced(c, now)
}

// Evaluate returns the validity of c, one of [Store.Certificates], together with its chain.
func (s *Store) Evaluate(c *tls.Certificate, now time.Time) Verdict {
	return s.current.Load().evaluate(c, now)
}

// Trusted lists the certificates of Pool.
func (s *Store) Trusted() []*x509.Certificate { return s.current.Load().trusted }
