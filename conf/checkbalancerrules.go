package conf

import "slices"

// checkBalancerRules reports an access rule that a balancer has and its service s lacks, since clients can connect to
// the service's own accept. at is where s names the balancer's accept a.
func (l *loader) checkBalancerRules(balancer *Service, a *Accept, s *Service, at Pos) {
	if s.Tolerated != "" || s.Site != nil || balancer.Balancer == nil {
		return
	}
	if balancer.asks(a) && verifyingClients.includes(s) && balancer.AcceptOptions.TLS.ClientCAFile != s.AcceptOptions.TLS.ClientCAFile {
		l.errorf(at, "KZ-10", "service %q and its balancer %q (%s) verify the same clients against different CAs; give both the same <%s>",
			shown(s.Name), shown(balancer.Name), balancer.Pos.from(at), clientCAOption)
	}
	if rule := ruleOnlyOf(balancer, a, s); rule != "" && !hidesService(balancer, a, s) {
		l.errorf(at, "KZ-10", "service %q lacks %s of its balancer %q (%s), and clients can connect to its own accept; write that rule in this service too",
			shown(s.Name), rule, shown(balancer.Name), balancer.Pos.from(at))
	}
}

// hidesService reports whether clients of the balancer's accept a need no access to the sockets of s, so that a private
// network can protect these: the balancer relays its clients, and listens elsewhere.
func hidesService(balancer *Service, a *Accept, s *Service) bool {
	sharesSocket := func(b *Accept) bool {
		return a.Bind.Port == b.Bind.Port && (a.Bind.Any() || b.Bind.Any() || a.Bind.Socket() == b.Bind.Socket())
	}
	return balancer.Balancer.Mode == RelayAll && !slices.Contains(httpSchemes, a.URI.Scheme) && !slices.ContainsFunc(s.Accepts, sharesSocket)
}

// ruleOnlyOf names a rule of the balancer's accept a that s lacks, or returns "". Another login or another list of
// networks in s counts as deliberate.
func ruleOnlyOf(balancer *Service, a *Accept, s *Service) string {
	lacksRole := func(role string) bool { return !slices.Contains(s.RequireRoles, role) }
	_, allows := s.AcceptOptions.Clients.Places["kz:client.allow"]
	_, denies := s.AcceptOptions.Clients.Places["kz:client.deny"]
	switch {
	case balancer.Authenticates() && !s.Authenticates():
		return "the login"
	case balancer.Realm == s.Realm && slices.ContainsFunc(balancer.RequireRoles, lacksRole):
		return "the required roles"
	case a.TLS && balancer.AcceptOptions.TLS.RequiresCertificate() && !s.AcceptOptions.TLS.RequiresCertificate():
		return "the required client certificate"
	case balancer.AcceptOptions.Clients.excludesNetworks() && !allows && !denies:
		return "the allowed and denied networks"
	}
	return ""
}

// excludesNetworks reports whether clients from some addresses are refused.
func (o *ClientLimits) excludesNetworks() bool {
	everybody, _ := parseNetworkList("all")
	return len(o.Deny) > 0 || len(o.Allow) > 0 && !slices.Equal(o.Allow, everybody)
}
