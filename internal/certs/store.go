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
	// Changed is called on a goroutine of the store after it has taken changed files; nil for nothing.
	Changed func()

	File         string // a store, or certificates in PEM
	Key          string // private keys in PEM, when File does not hold them
	Type         string // as declared, for messages; the content decides
	Password     string // of the store and its keys
	PasswordFile string // its first line takes the place of Password, and is followed like File
	Serving      bool   // certificates for clients are needed: a file without a private key is an error
	Later        bool   // the files may be missing or damaged, and come later
	At           string // place in the configuration, such as "gateway.xml:41", put before errors

	// Override may return contents that take the place of File and Key; see [Store.Refresh]. It may be nil.
	Override func() (file, key []byte)

	// Inherited, unless it is nil, has the [Store.Contents] of another process. Open then reads those and no file. The store
	// follows its files from the first [Store.Refresh] on, or after a moment by itself.
	Inherited map[string][]byte

	// Hosts are those that clients ask for: when a changed file leaves one of them
	// without a valid certificate, the one before stays in use.
	Hosts []string

	// More files whose certificates are served together with these. Their Log,
	// Inherited and More are not read.
	More []Options

	Log *slog.Logger // nil: nothing is logged
}

// A Store holds certificates and follows the files they are in. Its methods are
// safe for any goroutine.
type Store struct {
	changed func()
	hosts   []string
	log     *slog.Logger
	now     atomic.Pointer[snapshot]

	refused  atomic.Pointer[[]string] // what is wrong with files now
	contents atomic.Pointer[map[string][]byte]

	follower *follower
	done     chan struct{}
	ended    chan struct{}
}

// A snapshot is what is served and trusted at one moment.
type snapshot struct {
	kind    string // of the first file
	list    []*tls.Certificate
	chains  map[*tls.Certificate][]*x509.Certificate
	from    map[*tls.Certificate]string   // the place of its file, see [Options.place]
	byName  map[string][]*tls.Certificate // host in lower case, also as "*.example.com"
	trusted []*x509.Certificate
	pool    *x509.CertPool
	unused  []string
	until   time.Time // when chains may be others: one of the certificates begins or ends
}

// Open reads the files. The caller closes the Store.
func Open(o Options) (*Store, error) {
	s := &Store{changed: o.Changed, hosts: o.Hosts, log: o.Log, done: make(chan struct{}), ended: make(chan struct{})}
	if s.log == nil {
		s.log = slog.New(slog.DiscardHandler)
	}
	f, read := newFollower(s, append([]Options{o}, o.More...)), reader(readFile)
	if o.Inherited != nil {
		read = readInherited(o.Inherited)
	} else {
		f.watch() // before reading, so that no change is missed
	}
	if err := f.load(time.Now(), read); err != nil {
		f.watcher.Close()
		return nil, err
	}
	s.follower = f
	go f.run()
	return s, nil
}

// Refresh reads the files and overrides now, and returns when what they hold is served.
func (s *Store) Refresh() { s.follower.refresh() }

// Contents returns the bytes of the files in use by path, from which [Open] makes the same store. They are those of an
// earlier reading if the files have since become unusable. The caller must not change them.
func (s *Store) Contents() map[string][]byte { return *s.contents.Load() }

// Close ends following the files. What was read stays usable.
func (s *Store) Close() {
	close(s.done)
	<-s.ended
}

// newSnapshot joins what the files hold.
func newSnapshot(files []*file, now time.Time) *snapshot {
	n := &snapshot{
		kind: files[0].holds.kind, chains: make(map[*tls.Certificate][]*x509.Certificate), from: make(map[*tls.Certificate]string),
		byName: make(map[string][]*tls.Certificate), pool: x509.NewCertPool(),
	}
	above := &authorities{bySubject: make(map[string][]*x509.Certificate)}
	for _, f := range files {
		above.add(f.holds.trusted)
		above.add(f.holds.links)
		n.trusted = append(n.trusted, f.holds.trusted...)
		n.unused = append(n.unused, f.unused()...)
	}
	for _, f := range files {
		for _, p := range f.holds.pairs {
			n.add(above.chain(p.leaf, now), p.key, f.o.place(f.o.File))
		}
	}
	for _, t := range n.trusted {
		n.pool.AddCert(t)
	}
	n.until = above.next(now)
	return n
}

// add has a certificate served.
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

// Names lists the hosts that a certificate is for. Its common name counts only
// where there is no other, as in old certificates.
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

// name is how messages call a certificate.
func name(c *x509.Certificate) string {
	if names := Names(c); len(names) > 0 {
		return strings.Join(names, " ")
	}
	return c.Subject.String()
}

// covering gives the certificates for host: those with its name before those
// with a wildcard for its first label.
func (n *snapshot) covering(host string) []*tls.Certificate {
	host = strings.ToLower(strings.TrimSuffix(strings.Trim(host, "[]"), "."))
	_, domain, _ := strings.Cut(host, ".")
	return slices.Concat(n.byName[host], n.byName["*."+domain])
}

// fault tells why clients that ask for host get no certificate that they can accept.
func (n *snapshot) fault(host string, now time.Time) error {
	list := n.covering(host)
	if len(list) == 0 {
		return fmt.Errorf("there is no certificate for %s", host)
	}
	for _, c := range list {
		if n.judge(c, now).Usable() {
			return nil
		}
	}
	return errors.New(n.judge(list[0], now).For(host))
}

// judge evaluates c with its chain, or alone if c is from an earlier snapshot.
func (n *snapshot) judge(c *tls.Certificate, now time.Time) Verdict {
	if chain := n.chains[c]; chain != nil {
		return Evaluate(chain, now)
	}
	return Evaluate([]*x509.Certificate{c.Leaf}, now)
}

// replaced reports whether clients of all hosts of c can get a better certificate, as they do where the old one lies beside
// its successor.
func (n *snapshot) replaced(c *tls.Certificate, now time.Time) bool {
	st := n.judge(c, now).State
	return !slices.ContainsFunc(Names(c.Leaf), func(host string) bool {
		return !slices.ContainsFunc(n.covering(host), func(other *tls.Certificate) bool { return n.judge(other, now).State < st })
	})
}

// keep takes over the certificates of before for hosts that have a good one there and none in n, as they do when a file
// was replaced by one that is for other hosts, has expired or is not valid yet. It tells why. Besides hosts, those count
// for which n has a certificate that nobody accepts.
func (n *snapshot) keep(before *snapshot, hosts []string, now time.Time) (why []error) {
	hosts = slices.Clone(hosts)
	for _, c := range n.list {
		if !n.judge(c, now).Usable() {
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
			if before.judge(c, now).Usable() {
				n.add(before.chains[c], c.PrivateKey, before.from[c])
			}
		}
	}
	return why
}

// Fault tells why clients that ask for host get no certificate that they can
// accept: there is none, or it, or one of its chain, has expired or is not valid yet. It is nil
// when they do.
func (s *Store) Fault(host string) error { return s.now.Load().fault(host, time.Now()) }

// Covers reports whether there is a certificate for host.
func (s *Store) Covers(host string) bool { return len(s.now.Load().covering(host)) > 0 }

// GetCertificate is for [tls.Config]: it chooses by the name that the client asks
// for, or, as addresses are never named, by the address that it has reached. Where
// there is none for that, it gives the first certificate.
func (s *Store) GetCertificate(h *tls.ClientHelloInfo) (*tls.Certificate, error) {
	return s.choose(h, "")
}

// For is GetCertificate for an accept of that host, whose certificate takes the place of
// the first one.
func (s *Store) For(host string) func(*tls.ClientHelloInfo) (*tls.Certificate, error) {
	return func(h *tls.ClientHelloInfo) (*tls.Certificate, error) { return s.choose(h, host) }
}

func (s *Store) choose(h *tls.ClientHelloInfo, host string) (*tls.Certificate, error) {
	n, asked := s.now.Load(), h.ServerName
	if asked == "" && h.Conn != nil {
		asked, _, _ = net.SplitHostPort(h.Conn.LocalAddr().String())
	}
	able := *h
	able.ServerName = "" // else no certificate suits a client that names an unknown host
	for _, list := range [][]*tls.Certificate{n.covering(asked), n.covering(host), n.list} {
		if len(list) > 0 {
			return n.pick(list, &able), nil
		}
	}
	return nil, fmt.Errorf("there is no certificate for %q", cmp.Or(h.ServerName, host))
}

// pick returns the first certificate that the client supports and that is valid now:
// many stores keep the old one beside its successor. Without one it returns the nearest.
func (n *snapshot) pick(list []*tls.Certificate, h *tls.ClientHelloInfo) *tls.Certificate {
	now, best, most := time.Now(), list[0], 0
	for _, c := range list {
		merit := 0
		if h.SupportsCertificate(c) == nil {
			merit += 2
		}
		if n.judge(c, now).Usable() {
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

// Type is that of the first file by its content: JKS, JCEKS, PKCS12, PKCS7, DER or PEM.
func (s *Store) Type() string { return s.now.Load().kind }

// Pool gives the trusted certificates as they are now: of a Java store the
// entries without a key, of other files all certificates. The caller must not
// change it.
func (s *Store) Pool() *x509.CertPool { return s.now.Load().pool }

// Certificates lists the certificates with a key, in the order of the files.
// The caller must not change them.
func (s *Store) Certificates() []*tls.Certificate { return s.now.Load().list }

// Unused says which parts of the files are of no use, such as a certificate with a key of an unknown type: the place of
// each, and why. It names ten for each file, and counts the others.
func (s *Store) Unused() []string { return s.now.Load().unused }

// Refused says what is wrong with files that have changed: what they held before stays in use.
func (s *Store) Refused() []string { return *s.refused.Load() }

// Replaced reports whether clients can get a better certificate for each host of c, one of [Store.Certificates].
func (s *Store) Replaced(c *tls.Certificate, now time.Time) bool {
	return s.now.Load().replaced(c, now)
}

// Evaluate says how good one of [Store.Certificates] is, with its chain.
func (s *Store) Evaluate(c *tls.Certificate, now time.Time) Verdict {
	return s.now.Load().judge(c, now)
}

// Trusted lists the certificates of Pool.
func (s *Store) Trusted() []*x509.Certificate { return s.now.Load().trusted }
