package acme

import (
	"cmp"
	"context"
	"crypto/x509"
	"errors"
	"io/fs"
	"log/slog"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/caddyserver/certmagic"
	"github.com/mholt/acmez/v3/acme"
)

// Options of a [Manager]. Directory and Folder are required.
type Options struct {
	Directory string         // URL of the authority's directory
	Email     string         // where the authority may write to; may be empty
	Roots     *x509.CertPool // for the directory's own certificate; nil: the system's
	Folder    string         // for keys and certificates; members may share it
	Hosts     []string       // DNS names or wildcards, one certificate each

	// Account is the key ID of an account that the authority has given its customer, and AccountKey its HMAC key in
	// base64, where the authority wants that (RFC 8555 §7.3.4); else both are empty.
	Account, AccountKey string

	// Which challenges can reach the gateway: HTTP-01 on public port 80, TLS-ALPN-01
	// on 443.
	HTTP, TLS bool

	// DNSCommand is the path of the program that changes TXT records for DNS-01, or empty. See [Options.UsesDNS].
	DNSCommand string
	// DNSResolver is the IP address and port of the resolver that finds the name servers of a record; empty for the system's.
	DNSResolver string
	// DNSTimeout bounds each run of the command, and the wait for the record to propagate; 0 means 2 minutes.
	DNSTimeout time.Duration

	// Changed is called when State has a new value, never with a lock held; nil for
	// a gateway without a cluster.
	Changed func()

	// Ask returns the result of another member's [Manager.Respond], over a link on which both have proved the cluster key.
	// If it is nil, no certificates are shared.
	Ask func(ctx context.Context, member string, request []byte) ([]byte, error)
	// Received is called when [Manager.Unsaved] has a new certificate; may be nil.
	Received func()
	// Starting says that the member has not been ready yet: see [Manager.IsFetching].
	Starting bool
	// IsCutOff reports whether other members may exist that this one cannot ask yet, as while DNS fails; may be nil.
	IsCutOff func() bool

	Log *slog.Logger // nil: nothing is logged
}

// A Manager keeps the certificates of its hosts valid. Its methods are safe for any
// goroutine.
type Manager struct {
	o      Options
	log    *slog.Logger
	board  *board
	cache  *certmagic.Cache
	magic  *certmagic.Config
	issuer *issuer
	ctx    context.Context // ends with Close
	cancel context.CancelFunc
	wg     sync.WaitGroup

	replica  *replica
	storage  *storage
	failures sync.Map // by host: why the latest attempt has failed
}

// New makes a Manager, which does nothing before Start.
func New(o Options) *Manager {
	m := &Manager{o: o, log: o.Log, board: newBoard(o.Changed)}
	if m.log == nil {
		m.log = slog.New(slog.DiscardHandler)
	}
	m.replica = newReplica(&m.o, m.log, m.board)
	m.storage = &storage{&certmagic.FileStorage{Path: o.Folder}, o.issuer(), m.replica}
	m.issuer = newIssuer(&m.o, m.storage, m.board)
	m.ctx, m.cancel = context.WithCancel(context.Background())
	return m
}

// Start begins to obtain what is missing. It does not wait for it.
func (m *Manager) Start() {
	m.configure()
	m.wg.Go(m.run)
}

// configure sets up certmagic.
func (m *Manager) configure() {
	log := zapLogger(m.log)
	m.cache = certmagic.NewCache(certmagic.CacheOptions{
		GetConfigForCert:   func(certmagic.Certificate) (*certmagic.Config, error) { return m.magic, nil },
		RenewCheckInterval: lookEvery, Logger: log,
	})
	m.magic = certmagic.New(m.cache, certmagic.Config{
		Storage: m.storage, Issuers: []certmagic.Issuer{m.issuer},
		OCSP: certmagic.OCSPConfig{DisableStapling: true}, OnEvent: m.event, Logger: log,
	})
}

// run reads the folder, starts the goroutine of each host, and follows the other members.
func (m *Manager) run() {
	for _, host := range m.o.Hosts {
		m.load(host)
		m.storage.syncSchedule(m.ctx, host)
		m.wg.Go(func() { m.keep(host) })
	}
	m.replica.setLoaded()
	m.replica.follow(m.ctx)
}

// Hosts returns the hosts of its options. The caller must not change them.
func (m *Manager) Hosts() []string { return m.o.Hosts }

// Failure says why the latest attempt of this member or the cluster to obtain a certificate for host has failed, or returns "".
func (m *Manager) Failure(host string) string {
	v, _ := m.failures.Load(host)
	text, _ := v.(string)
	return cmp.Or(text, m.replica.schedule(host).Reason)
}

// Close ends what Start began, and gives back the locks in the folder. It waits for the
// folder, for ever if that is on a network and does not answer.
func (m *Manager) Close() {
	m.cancel()
	m.wg.Wait()
	if m.cache != nil {
		m.cache.Stop()
		m.issuer.client.CloseIdleConnections()
	}
}

// Files gives the paths of a host's certificate and key, which are missing until the
// certificate has been obtained.
func (o *Options) Files(host string) (certificate, key string) {
	at := func(key string) string { return filepath.Join(o.Folder, filepath.FromSlash(key)) }
	return at(certmagic.StorageKeys.SiteCert(o.issuer(), host)), at(certmagic.StorageKeys.SitePrivateKey(o.issuer(), host))
}

// issuer names the authority's part of the folder, as certmagic's own issuer does.
func (o *Options) issuer() string { return (&certmagic.ACMEIssuer{CA: o.Directory}).IssuerKey() }

// NeedsDNS is why [Options.Refuses] refuses a wildcard.
const NeedsDNS = "a wildcard certificate needs the DNS-01 challenge"

// Refuses says why the authority would give no certificate for host, "" when it may.
func (o *Options) Refuses(host string) string {
	directory, _ := url.Parse(o.Directory)
	public := directory != nil && strings.HasSuffix(directory.Host, ".letsencrypt.org")
	switch {
	case certmagic.SubjectIsIP(host):
		return "it is an address, not a name"
	case host == "localhost", strings.HasSuffix(host, ".localhost"):
		return "it is local to each machine"
	case strings.HasPrefix(host, "*.") && o.DNSCommand == "":
		return NeedsDNS
	case public && (!strings.Contains(host, ".") || !certmagic.SubjectQualifiesForPublicCert(host)):
		return "it is not a public name"
	}
	return ""
}

// MakeFolders makes the folders of [Options.Files], so that they can be watched.
func (o *Options) MakeFolders() error {
	for _, host := range o.Hosts {
		file, _ := o.Files(host)
		if err := os.MkdirAll(filepath.Dir(file), 0o700); err != nil {
			return err
		}
	}
	return nil
}

const (
	// settle is how long other members that were started together with us, and load
	// balancers, have to notice us before an authority is sent to the public name.
	settle = 5 * time.Second
	// lookEvery is how often it is found out whether a certificate is to be renewed,
	// or has been by another member that shares the folder.
	lookEvery = 10 * time.Minute
	// lookLimit bounds one attempt without DNS-01: see [Options.attemptLimit].
	lookLimit = 10 * time.Minute
)

// keep is the goroutine of one host.
func (m *Manager) keep(host string) {
	<-m.replica.fetched
	if file, _ := m.o.Files(host); missing(file) && !m.replica.get(host).unsaved {
		m.log.Warn("no certificate yet, TLS clients are refused until it is there", "host", host, "authority", m.o.Directory)
	}
	timer := time.NewTimer(settle)
	defer timer.Stop()
	for failed := 0; ; {
		select {
		case <-m.ctx.Done():
			return
		case <-timer.C:
		case <-m.replica.received[host]:
			if m.storage.syncSchedule(m.ctx, host); !m.replica.get(host).unsaved {
				continue
			}
		}
		end, err := m.maintain(host)
		if m.ctx.Err() != nil {
			return
		}
		wait := min(lookEvery, max(time.Until(end)/3, time.Second))
		switch s := m.replica.schedule(host); {
		case err == nil:
			failed = 0
			m.failures.Delete(host)
		case errors.Is(err, errDeferred):
			wait = s.wait()
			m.failures.Delete(host)
			m.log.Info("certificate order deferred", "host", host, "reason", cmp.Or(s.Reason, "a validation has just begun or was interrupted"), "next_try", wait.Round(time.Second))
		default:
			wait = s.retry(failed, time.Until(end))
			if failed++; s.wait() > 0 {
				failed = 0
			}
			m.failures.Store(host, reason(err))
			m.report(host, end, wait.Round(time.Second), err)
		}
		timer.Reset(wait)
	}
}

// maintain saves the certificate of host that another member has supplied, or else orders one if that is due. It returns
// what [Manager.look] does.
func (m *Manager) maintain(host string) (end time.Time, err error) {
	m.load(host) // if the files are damaged or lost, the election finds another member's copy
	if !m.replica.get(host).unsaved {
		end, err = m.look(host)
		if e := m.replica.get(host); e.unsaved { // a lost election is no failure, even if a shared folder leaves nothing to save
			end, err = e.leaf.NotAfter, nil
		}
		m.load(host)
		m.replica.setClaim(host, false) // only now, so that the others find either the claim or the certificate
	}
	e := m.replica.get(host)
	if !e.unsaved {
		return end, err
	}
	if err := m.storage.write(m.ctx, host, e.bundle); err != nil && m.ctx.Err() == nil {
		m.log.Warn("certificate not saved; this member serves it from memory and cannot renew it", "host", host, "err", err, "remedy", "make <kz:storage> writable")
	}
	m.load(host)
	return e.leaf.NotAfter, nil
}

// load offers the stored certificate of host to the other members.
func (m *Manager) load(host string) {
	if m.o.Ask != nil {
		m.replica.setStored(host, m.storage.read(m.ctx, host))
	}
}

// report logs an attempt that failed. end is that of the certificate in use.
func (m *Manager) report(host string, end time.Time, wait time.Duration, err error) {
	log := m.log.With("host", host, "authority", m.o.Directory, "reason", reason(err), "next_try", wait)
	if isDeactivated(err) {
		log = log.With("remedy", "delete "+m.storage.Filename(m.storage.stateKey(accountFile))+" and reload, which registers a new account")
	}
	if end.IsZero() {
		log.Error("certificate not obtained")
	} else {
		log.Warn("certificate not renewed", "until", end)
	}
}

func missing(file string) bool {
	_, err := os.Stat(file)
	return errors.Is(err, fs.ErrNotExist)
}

// look obtains or renews the certificate of host if that is due. It returns the end of the
// one that there is, also with an error. certmagic's cache forgets it again: else its own
// goroutine would renew it too, and keep the reason of a failure to itself.
func (m *Manager) look(host string) (end time.Time, err error) {
	ctx, cancel := context.WithTimeout(m.ctx, m.o.attemptLimit())
	defer cancel()
	if err := cmp.Or(m.storage.repair(ctx, host), m.issuer.removeLeftover(ctx, host), ctx.Err()); err != nil {
		return end, err
	}
	a := &attempt{host: host}
	defer m.cache.RemoveManaged([]certmagic.SubjectIssuer{{Subject: host}})
	err = m.magic.ManageSync(context.WithValue(ctx, attemptKey{}, a), []string{host})
	if a.isDeferred {
		err = errDeferred
	}
	for _, c := range m.cache.AllMatchingCertificates(host) {
		if slices.Contains(c.Names, host) { // another goroutine may have cached a wildcard that matches too
			end = c.Leaf.NotAfter
		}
	}
	if err == nil && time.Now().After(end) {
		err = errClock
	}
	return end, err
}

// errClock is a failure, so that the authority is not asked for the next one at once.
var errClock = errors.New("the new certificate has already expired; " + checkClocks)

const checkClocks = "correct the clock of this machine, or else that of the CA"

// event logs a certificate that the authority has issued.
func (m *Manager) event(_ context.Context, name string, data map[string]any) error {
	if name == "cert_obtained" {
		m.log.Info("certificate obtained", "host", data["identifier"], "authority", m.o.Directory, "renewal", data["renewal"])
	}
	return nil
}

// reason is what the authority says, or else what went wrong before it could.
func reason(err error) string {
	var p acme.Problem
	var unreached *url.Error
	switch {
	case errors.As(err, &unreached):
		return unreached.Error()
	case !errors.As(err, &p) || p.Detail == "":
		return shortened(err.Error())
	}
	said := []string{p.Detail}
	for _, s := range p.Subproblems {
		said = append(said, s.Detail)
	}
	return shortened(strings.Join(said, "; "))
}

// shortened keeps a whole page, which a server that speaks no ACME may answer, out of the log.
func shortened(text string) string {
	const most = 500 // bytes
	if len(text) <= most {
		return text
	}
	return strings.ToValidUTF8(text[:most], "") + "..."
}
