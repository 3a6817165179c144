package acme

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/mholt/acmez/v3/acme"
)

// UsesDNS reports whether host is validated by DNS-01, which requires a DNS command. DNS-01 is used for names in the
// domain of a wildcard host, and for all names if the CA can reach neither port 80 nor port 443. Other names do not use
// it, because the command may have no access to their zones.
func (o *Options) UsesDNS(host string) bool {
	return o.DNSCommand != "" && (!o.HTTP && !o.TLS || slices.ContainsFunc(o.Hosts, func(h string) bool {
		domain, isWildcard := strings.CutPrefix(h, "*.")
		return isWildcard && (host == domain || strings.HasSuffix(host, "."+domain))
	}))
}

func (o *Options) dnsTimeout() time.Duration { return cmp.Or(o.DNSTimeout, 2*time.Minute) }

// attemptLimit returns the timeout of one attempt to obtain a certificate. It also bounds how long other members and
// processes wait for that attempt.
func (o *Options) attemptLimit() time.Duration {
	if o.DNSCommand == "" {
		return lookLimit
	}
	return lookLimit + 4*o.dnsTimeout() // three runs of the command, and the propagation
}

// A dnsSolver answers the DNS-01 challenge of one order, while its member holds the host's lock. The record's name
// derives from the configured host, never from what the CA or a client sends.
type dnsSolver struct {
	*issuer
	host   string
	record txtRecord // set while the record may be in DNS
}

// Present implements [acmez.Solver]. The record is stored first, so that it is removed even after a crash.
func (s *dnsSolver) Present(ctx context.Context, c acme.Challenge) error {
	s.removeStoredRecord(ctx, s.host)
	r := txtRecord{FQDN: s.view.recordName(ctx, s.host), Value: c.DNS01KeyAuthorization()}
	text, _ := json.Marshal(r) // strings always encode
	if err := s.storage.Store(ctx, s.recordKey(s.host), text); err != nil {
		return err
	}
	s.record = r
	return s.command.run(ctx, "present", r)
}

// Wait implements [acmez.Waiter]. The CA may see a record that this member cannot, so validation proceeds even after
// the timeout.
func (s *dnsSolver) Wait(ctx context.Context, _ acme.Challenge) error {
	limited, cancel := context.WithTimeout(ctx, s.o.dnsTimeout())
	defer cancel()
	if err := s.view.await(limited, s.record); err != nil && ctx.Err() == nil {
		s.command.log.Warn("DNS record not seen, validating anyway", "host", s.host, "record", s.record.FQDN, "reason", err,
			"remedy", "raise <kz:dns-timeout>, or set <kz:dns-resolver> to a server that sees the public zone")
	}
	return ctx.Err()
}

// CleanUp implements [acmez.Solver]. It also runs after Present has failed, and while the Manager closes.
func (s *dnsSolver) CleanUp(ctx context.Context, _ acme.Challenge) error {
	if s.record == (txtRecord{}) {
		return nil
	}
	if err := s.command.run(context.WithoutCancel(ctx), "cleanup", s.record); err != nil {
		return err
	}
	return s.storage.Delete(ctx, s.recordKey(s.host))
}

func (i *issuer) recordKey(host string) string { return i.storage.stateKey("records", host+".json") }

// removeLeftover removes a record of host that a crash or a failed cleanup has left in DNS.
func (i *issuer) removeLeftover(ctx context.Context, host string) error {
	if i.o.DNSCommand == "" || !i.storage.Exists(ctx, i.recordKey(host)) {
		return nil
	}
	if err := i.storage.lockFile(ctx, orderLock+host); err != nil { // another process may still be using the record
		return err
	}
	i.removeStoredRecord(ctx, host)
	return i.storage.Unlock(ctx, orderLock+host)
}

var (
	fqdnSyntax  = regexp.MustCompile(`^(\w[\w-]*\.)+$`)
	valueSyntax = regexp.MustCompile(`^[\w-]{43}$`) // SHA-256 in base64url
)

// removeStoredRecord makes one last attempt to remove the stored TXT record of host from DNS. The caller holds the
// host's lock.
func (i *issuer) removeStoredRecord(ctx context.Context, host string) {
	text, err := i.storage.Load(ctx, i.recordKey(host))
	if err != nil {
		return
	}
	var r txtRecord
	if json.Unmarshal(text, &r) == nil && fqdnSyntax.MatchString(r.FQDN) && valueSyntax.MatchString(r.Value) {
		err = i.command.run(ctx, "cleanup", r)
	}
	if ctx.Err() != nil {
		return
	}
	if err = errors.Join(err, i.storage.Delete(ctx, i.recordKey(host))); err != nil {
		i.command.log.Warn("DNS record not removed", "record", r.FQDN, "value", r.Value, "err", err, "remedy", "delete it by hand")
	}
}
