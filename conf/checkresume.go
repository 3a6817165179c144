package conf

import (
	"fmt"
	"slices"
	"time"
)

// slowestReturn is how long clients take by default to try again: EventSource waits 3 s in Chromium and 5 s in Firefox.
const slowestReturn = 5 * time.Second

// checkResumption warns of settings that keep the clients of a service with kz:client.grace from returning.
func (l *loader) checkResumption(n *node, s *Service) {
	o := s.ResumeOptions()
	if o.Grace == 0 {
		return
	}
	p := settingsOf(l.typeOf(n).properties, n.one("properties"))
	at := p.pos("kz:client.grace")
	warn := func(at Pos, format string, args ...any) {
		l.warnf(at, "KZ-16", "%s: %s", l.service(n), fmt.Sprintf(format, args...))
	}
	if o.Grace <= slowestReturn && s.HTTPProxy != nil {
		warn(at, "<kz:client.grace> of %v may end before a client returns, because EventSource waits up to %v; 30 s suits most", o.Grace, slowestReturn)
	}
	if queue := s.AcceptOptions.MaximumPendingBytes; s.Proxy != nil && queue > 0 && queue < 2*o.Window {
		warn(at, "a returning client is sent up to twice <kz:client.window> at once, and may be reset by <kz:maximum.pending.bytes>; raise that to %dk, or lower the window", (2*o.Window+1023)>>10)
	}
	if s.Protected {
		if timeout := s.Realm.SessionTimeout; timeout > 0 && timeout <= o.Grace {
			warn(at, "<session-timeout> of realm %q ends every session after %v, so no client gets the whole <kz:client.grace>; raise the timeout", shown(s.RealmName), timeout)
		}
		if byCertificate, _ := s.Realm.certificates(); byCertificate && l.cfg.Cluster != nil && len(l.cfg.Cluster.Keys) == 0 {
			warn(at, "clients that log in by certificate cannot resume at another member without a cluster key; add <kz:key-file> to <cluster>")
		}
	}
	if s.HTTPProxy == nil {
		return
	}
	for _, c := range s.CrossSite {
		if !slices.Contains(c.Methods, "GET") && !slices.Contains(c.Methods, "*") {
			warn(c.Pos, "pages of %s cannot resume a stream with fetch, which returns by GET; add that to <allow-methods>", shown(c.Origin))
		}
	}
}
