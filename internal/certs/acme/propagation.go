package acme

import (
	"context"
	"fmt"
	"net"
	"slices"
	"strings"
	"time"

	"github.com/kzfast/kzfast/internal/util/tasks"
)

const (
	// challengeLabel is prefixed to a host name to form the name of its TXT record (RFC 8555 §8.4).
	challengeLabel = "_acme-challenge."
	// propagationPoll is the delay before name servers that lack a record are asked again.
	propagationPoll = 2 * time.Second
	// queryTimeout bounds the lookups for one question.
	queryTimeout = 10 * time.Second
	// maxAliases bounds a chain of CNAME records.
	maxAliases = 8
)

// A dnsView queries the authoritative name servers directly, as a CA does, because a caching resolver would remember
// that a record was missing.
type dnsView struct {
	resolver *net.Resolver                     // finds aliases and name servers
	at       func(server string) *net.Resolver // returns a resolver that queries one authoritative server
}

// newDNSView returns a view through the resolver at an address, or through the system's if that is empty.
func newDNSView(address string) dnsView {
	resolver := &net.Resolver{PreferGo: true}
	if address != "" {
		resolver = resolverAt(address, nil)
	}
	return dnsView{resolver, func(server string) *net.Resolver { return resolverAt(net.JoinHostPort(server, "53"), resolver) }}
}

// resolverAt returns a resolver that sends all queries to the DNS server at address. If address contains a host name,
// it is looked up with names.
func resolverAt(address string, names *net.Resolver) *net.Resolver {
	return &net.Resolver{PreferGo: true, Dial: func(ctx context.Context, network, _ string) (net.Conn, error) {
		return (&net.Dialer{Resolver: names}).DialContext(ctx, network, address)
	}}
}

// recordName returns the FQDN at which the CA will find the TXT record of host. A CNAME record may delegate it to
// another zone.
func (v dnsView) recordName(ctx context.Context, host string) string {
	ctx, cancel := context.WithTimeout(ctx, queryTimeout)
	defer cancel()
	domain := strings.TrimSuffix(strings.TrimPrefix(host, "*."), ".") + "."
	name := challengeLabel + domain
	// Follow a CNAME only if a nonexistent name does not have the same target. Otherwise it is a wildcard CNAME, such
	// as for a load balancer, which stops matching once the TXT record exists.
	if target := v.canonical(ctx, name); target != name && target != v.canonical(ctx, "_no-such-name."+domain) {
		return target
	}
	return name
}

// canonical follows the CNAME records of an FQDN, as far as they can be looked up.
func (v dnsView) canonical(ctx context.Context, name string) string {
	for range maxAliases {
		target, err := v.resolver.LookupCNAME(ctx, name)
		if err != nil || target == "" || strings.EqualFold(target, name) {
			break
		}
		name = strings.ToLower(target)
	}
	return name
}

// servers returns a resolver for each name server of the zone that holds an FQDN, by server name. If it finds no name
// server, it returns v.resolver instead.
func (v dnsView) servers(ctx context.Context, name string) map[string]*net.Resolver {
	ctx, cancel := context.WithTimeout(ctx, queryTimeout)
	defer cancel()
	all := make(map[string]*net.Resolver)
	for ; len(all) == 0 && strings.Count(name, ".") > 1; _, name, _ = strings.Cut(name, ".") {
		if v.canonical(ctx, name) != name { // the response would describe the zone of the alias's target
			continue
		}
		found, _ := v.resolver.LookupNS(ctx, name) // ignore the error: only a zone's apex has NS records
		for _, ns := range found {
			all[ns.Host] = v.at(ns.Host)
		}
	}
	if len(all) == 0 {
		all["the resolver"] = v.resolver
	}
	return all
}

// await returns when all name servers have r. When ctx ends first, its error names one that does not.
func (v dnsView) await(ctx context.Context, r txtRecord) error {
	for name, server := range v.servers(ctx, r.FQDN) {
		for !hasRecord(ctx, server, r) {
			if !tasks.Pause(ctx, propagationPoll) {
				return fmt.Errorf("%s has not returned the record", name)
			}
		}
	}
	return nil
}

func hasRecord(ctx context.Context, server *net.Resolver, r txtRecord) bool {
	ctx, cancel := context.WithTimeout(ctx, queryTimeout)
	defer cancel()
	values, _ := server.LookupTXT(ctx, r.FQDN) // a failure counts as a record that is not there yet
	return slices.Contains(values, r.Value)
}
