package conf

import (
	"slices"

	"github.com/kzfast/kzfast/internal/auth"
)

// certificates reports whether clients may log in at r by certificate, and whether none gets in
// without.
func (r *Realm) certificates() (used, needed bool) {
	enough := false // is a password or token, when the chain is here
	for _, m := range r.Modules {
		if m.Type != byCertificate {
			enough = enough || m.Flag == auth.Sufficient
			continue
		}
		used = true
		needed = needed || r.Scheme == "" || !enough && (m.Flag == auth.Required || m.Flag == auth.Requisite)
	}
	return used, needed
}

// asks reports whether clients of an accept are asked for a certificate.
func (s *Service) asks(a *Accept) bool {
	return a.Asks || a.TLS && s.AcceptOptions.TLS.RequestsCertificate()
}

// checkCertificates finds accepts of a service whose clients cannot log in at its realm, because
// they are not asked for what they need.
func (l *loader) checkCertificates(s *Service) {
	if !s.Protected {
		return
	}
	used, needed := s.Realm.certificates()
	for _, a := range s.Accepts {
		switch {
		case s.asks(a) && used:
		case a.URI.Raw() && !used:
			l.errorf(a.Pos, "KZ-11", "service %q: accept %s: realm %q cannot protect it, a %s client cannot be asked for credentials; use ws, or a service without realm", shown(s.Name), a.URI, shown(s.RealmName), a.URI.Scheme)
		case a.URI.Raw() || needed:
			l.errorf(a.Pos, "KZ-11", "service %q: accept %s: nobody can log in, realm %q requires a client certificate and this accept does not request one; use a wss, https or ssl URI with <ssl.verify-client>", shown(s.Name), a.URI, shown(s.RealmName))
		}
	}
	if used && !needed && !slices.ContainsFunc(s.Accepts, s.asks) {
		l.warnf(s.ProtectedAt, "KZ-10", "service %q: login module %s of realm %q has no effect, no accept asks for certificates; set <ssl.verify-client>", shown(s.Name), byCertificate, shown(s.RealmName))
	}
	if used {
		l.checkCertifiedBalancers(s)
	}
}

// checkCertifiedBalancers finds balancers that serve clients of s without asking for the
// certificate that s wants.
func (l *loader) checkCertifiedBalancers(s *Service) {
	if len(s.Balances) == 0 {
		return
	}
	for _, b := range l.cfg.Services {
		if b.Balancer == nil || b.Balancer.Mode == RedirectAll {
			continue
		}
		for _, a := range b.Accepts {
			if slices.Contains(s.Balances, a.URI) && !b.asks(a) {
				l.warnf(a.Pos, "KZ-10", "balancer %q: accept %s does not request the client certificate that service %q requires, so clients that do not follow redirects cannot log in; set <ssl.verify-client>", shown(b.Name), a.URI, shown(s.Name))
			}
		}
	}
}

// checkRelayedCertificates finds accepts that ask for certificates, to which other members relay clients although there is
// no key by which they could prove that they are members.
func (l *loader) checkRelayedCertificates(s *Service) {
	if l.cfg.Cluster == nil || len(l.cfg.Cluster.Keys) > 0 || len(s.Balances) == 0 || !slices.ContainsFunc(s.Accepts, s.asks) {
		return
	}
	relayed := slices.ContainsFunc(l.cfg.Services, func(b *Service) bool {
		return b.Balancer != nil && b.Balancer.Mode != RedirectAll &&
			slices.ContainsFunc(b.Accepts, func(a *Accept) bool { return b.asks(a) && slices.Contains(s.Balances, a.URI) })
	})
	for _, a := range s.Accepts {
		if relayed && s.asks(a) {
			l.warnf(a.Pos, "KZ-10", "service %q: accept %s requests client certificates, and without a cluster key a relaying member can only present its server certificate: one from a public CA is refused, and so are the relayed clients; add a <kz:key-file> to <cluster>", shown(s.Name), a.URI)
		}
	}
}
