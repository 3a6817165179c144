package conf

import (
	"net/netip"
	"net/url"
	"time"

	"github.com/kzfast/kzfast/internal/util/fileutil"
)

var securityBlock = blockOf("security",
	holder("keystore", keystoreBlock, "Keys and certificates for TLS accepts, selected by SNI. Also provides client certificates for backends"),
	holder("truststore", truststoreBlock, "CAs to trust for backends, login servers and inner gateways, and for the clients of services without `kz:client.ca-file`").unset("the system's CAs, but none for client certificates"),
	holder("realm", realmBlock, "An authentication realm").times(0, Many),
	holder("kz:certificate", certificateBlock, "A certificate in PEM files, in addition to or instead of a keystore").times(0, Many),
	holder("kz:acme", acmeBlock, "Obtain and renew certificates automatically for TLS accepts that have none. Using it accepts the CA's terms"),
)

// A Store is a keystore or truststore element. Its content is not decoded here.
type Store struct {
	File     string // absolute path; "" when there are only Pairs
	Type     string // as declared: JKS, JCEKS, PKCS12, PEM or ""
	Present  bool   // the file can be read
	Password string // first line of the password file; "" without one
	Pos      Pos

	PasswordFile string // absolute path; "" none
	Pairs        []Pair // of a key store: the kz:certificate elements
}

// A Pair is a kz:certificate: certificates and their key outside of a store.
type Pair struct {
	File    string `conf:"kz:file"`     // absolute path
	KeyFile string `conf:"kz:key-file"` // absolute path; "" the key is in File
	Pos     Pos
}

// ACME is the kz:acme element: where certificates are obtained.
type ACME struct {
	Directory string `conf:"kz:directory"` // URL of the authority's directory
	Email     string `conf:"kz:email"`     // "" none
	Storage   string `conf:"kz:storage"`   // absolute folder for keys and certificates
	CAFile    string `conf:"kz:ca-file"`   // absolute; "" the system's authorities are trusted

	// The account that the authority has given its customer, "" where it wants none (RFC 8555 §7.3.4).
	Account        string `conf:"kz:account"`
	AccountKeyFile string `conf:"kz:account-key-file"` // absolute
	AccountKey     string // its first line

	// For DNS-01. All are empty without a command.
	DNSCommand  string        `conf:"kz:dns-command"`  // absolute
	DNSResolver string        `conf:"kz:dns-resolver"` // IP address and port; "" the system's
	DNSTimeout  time.Duration `conf:"kz:dns-timeout"`

	Pos Pos
}

// storeRows are those of keystore and truststore.
var storeRows = []Entry{
	label("type", "", "Format", "JKS", "JCEKS", "PKCS12", "PEM").unset("detected from the content"),
	row("file", Path, "", "Path, relative to the configuration directory").times(1, 1),
	row("password-file", Path, "", "File whose first line is the password"),
}

var (
	keystoreBlock   = blockOf("keystore", storeRows...)
	truststoreBlock = blockOf("truststore", storeRows...)
)

var certificateBlock = blockOf("kz:certificate",
	row("kz:file", Path, "", "Certificate chain, relative to the configuration directory").times(1, 1),
	row("kz:key-file", Path, "", "Private key").unset("the key in `kz:file`"),
).fills(Pair{})

var acmeBlock = blockOf("kz:acme",
	row("kz:directory", Name, "https://acme-v02.api.letsencrypt.org/directory", "ACME directory URL"),
	row("kz:email", Name, "", "Contact address for the CA").unsetIfEmpty(),
	row("kz:storage", Path, "acme", "Directory for keys and certificates, relative to the configuration directory. Members may share it"),
	row("kz:ca-file", Path, "", "PEM file of CAs to trust for the ACME server itself").unsetIfEmpty().unset("the system's CAs"),
	row("kz:account", Name, "", "Key ID for external account binding (EAB)").unsetIfEmpty(),
	row("kz:account-key-file", Path, "", "File with the HMAC key for `kz:account`").unsetIfEmpty(),
	row("kz:dns-command", Path, "", "Program that adds and removes TXT records for [wildcard certificates](certificates.md#wildcard-certificates-dns-01), relative to the configuration directory").unsetIfEmpty(),
	row("kz:dns-resolver", Name, "", "IP address, with an optional port, of the resolver that finds the name servers of those records").unsetIfEmpty().unset("the system's"),
	row("kz:dns-timeout", Interval, "2 min", "Limit for each run of `kz:dns-command`, and for the wait until its record has propagated").zeroIsDefault(),
).fills(ACME{})

func (l *loader) resolveSecurity() {
	sec := l.root.one("security")
	if sec == nil {
		return
	}
	l.cfg.KeyStore = l.resolveStore(sec.one("keystore"))
	l.resolvePairs(sec.all("kz:certificate"))
	l.cfg.TrustStore = l.resolveStore(sec.one("truststore"))
	l.cfg.ACME = l.resolveACME(sec.one("kz:acme"))
	first := make(map[string]Pos)
	for _, n := range sec.all("realm") {
		r := l.resolveRealm(n)
		if before, dup := first[r.Name]; dup && r.Name != "" {
			l.errorf(n.pos, "T-1", "realm name %q is used twice (also at %s); rename one", shown(r.Name), before.from(n.pos))
			continue
		}
		first[r.Name] = n.pos
		l.cfg.Realms = append(l.cfg.Realms, r)
	}
}

// resolveStore looks at the file of a store, not into it. Faults are reported
// by checkUse, which knows whether anything needs the store.
func (l *loader) resolveStore(n *node) *Store {
	if n == nil {
		return nil
	}
	s := settingsOf(keystoreBlock, n)
	st := &Store{Type: s.text("type"), Pos: n.pos}
	if !s.has("file") {
		return st
	}
	st.File = l.path(s.text("file"))
	_, err := l.cfg.host.readStore(st.File)
	st.Present = err == nil
	if pw := s.text("password-file"); pw != "" {
		st.PasswordFile = l.path(pw)
		st.Password = l.password(st.PasswordFile)
	}
	return st
}

func (l *loader) resolvePairs(list []*node) {
	for _, n := range list {
		var p Pair
		settingsOf(certificateBlock, n).fill(&p)
		if p.File == "" {
			continue
		}
		l.locate(&p.File, &p.KeyFile)
		p.Pos = n.pos
		if l.cfg.KeyStore == nil {
			l.cfg.KeyStore = &Store{Pos: n.pos}
		}
		l.cfg.KeyStore.Pairs = append(l.cfg.KeyStore.Pairs, p)
	}
}

func (l *loader) resolveACME(n *node) *ACME {
	if n == nil {
		return nil
	}
	s, a := settingsOf(acmeBlock, n), new(ACME)
	s.fill(a)
	l.locate(&a.Storage, &a.CAFile, &a.AccountKeyFile, &a.DNSCommand)
	if a.AccountKeyFile != "" {
		a.AccountKey = l.password(a.AccountKeyFile)
	}
	if a.CAFile != "" {
		_, _ = l.cfg.host.readStore(a.CAFile) // for a snapshot; package certs says what is wrong
	}
	a.Pos = n.pos
	if u, err := url.Parse(a.Directory); err != nil || u.Host == "" || u.Scheme != "https" {
		l.errorf(s.pos("kz:directory"), "E-4", "<kz:directory> %q is not an https URL; example: https://acme.example.com/directory", shown(a.Directory))
	}
	if ip, err := netip.ParseAddr(a.DNSResolver); err == nil {
		a.DNSResolver = netip.AddrPortFrom(ip, 53).String()
	} else if at, _ := netip.ParseAddrPort(a.DNSResolver); a.DNSResolver != "" && at.Port() == 0 {
		l.errorf(s.pos("kz:dns-resolver"), "E-4", "<kz:dns-resolver> %q is not an IP address; examples: 192.0.2.53, 192.0.2.53:5353", shown(a.DNSResolver))
	}
	if a.DNSCommand == "" {
		for _, option := range []string{"kz:dns-resolver", "kz:dns-timeout"} {
			if s.has(option) {
				l.warnf(s.pos(option), "T-6", "<%s> has no effect without <kz:dns-command>; remove it", option)
			}
		}
		a.DNSResolver, a.DNSTimeout = "", 0
	}
	return a
}

// password is the first line of a file; "" when there is none.
func (l *loader) password(path string) string {
	data, err := l.cfg.host.readStore(path)
	if err != nil {
		return ""
	}
	line, _ := fileutil.FirstLine(data) // package certs says what is wrong
	return line
}
