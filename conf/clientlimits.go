package conf

import (
	"fmt"
	"net/netip"
	"regexp"
	"slices"
	"strings"
	"time"
)

// ClientLimits are the accept options that limit one client of a service. A zero field is no limit.
type ClientLimits struct {
	Allow           []netip.Prefix `conf:"kz:client.allow"`
	Deny            []netip.Prefix `conf:"kz:client.deny"`
	IPv6Prefix      int            `conf:"kz:client.ipv6.prefix"`
	Connections     int            `conf:"kz:client.connections"`
	UserConnections int            `conf:"kz:user.connections"`
	HandshakeRate   Frequency      `conf:"kz:client.handshake.rate"`
	HandshakeBurst  int            `conf:"kz:client.handshake.burst"` // 0: HandshakeRate.Count
	MessageRate     Frequency      `conf:"kz:client.message.rate"`
	ByteRate        int64          `conf:"kz:client.byte.rate"` // bytes per second

	Places  map[string]Pos // of those that are written, by tag
	Service string         // the name under which clients are counted: a service that is derived from another has that one's
}

// A Frequency is Count events in each Period.
type Frequency struct {
	Count  float64
	Period time.Duration
}

var (
	withLogins = scope{
		name: "services with a login", includes: func(s *Service) bool { return s.RealmName != "" || s.ForwardAuth.IsOn() },
		warning: ", because nobody logs in to the service; add a <realm-name>, or use <kz:client.connections>",
	}
	withHandshakeRate = scope{
		name: "services with a handshake rate", includes: func(s *Service) bool { return s.AcceptOptions.Clients.HandshakeRate.Count > 0 },
		warning: " without a rate; add <kz:client.handshake.rate>",
	}
	countingAddresses = scope{name: "services with a handshake rate or `kz:client.connections`", includes: func(s *Service) bool {
		return withHandshakeRate.includes(s) || s.AcceptOptions.Clients.Connections > 0
	}}
)

var clientLimitRows = []Entry{
	row("kz:client.allow", Networks, "", "Networks that clients may come from; all others get 403. The most specific network of `allow` and `deny` decides").unset("all").reading(networkList),
	row("kz:client.deny", Networks, "", "Networks whose clients get 403").unset("none").reading(networkList),
	row("kz:client.connections", Integer, "", "Concurrent WebSockets, streams and requests of one client address; more get 429").unset("unlimited").reading(countLimit),
	row("kz:user.connections", Integer, "", "The same for one logged-in user").unset("unlimited").reading(countLimit).on(withLogins, notBalancers),
	row("kz:client.handshake.rate", PerPeriod, "", "New WebSockets, streams and requests of one client address, such as `10/s` or `30/min`; more get 429").unset("unlimited"),
	row("kz:client.handshake.burst", Integer, "", "Handshakes that one client address may make at once").unset("the count in the rate").within(1, maxCount).on(withHandshakeRate),
	row("kz:client.message.rate", PerPeriod, "", "Messages from one connection, such as `100/s`. Beyond it reading pauses").unset("unlimited").on(sendingMessages, notBalancers),
	row("kz:client.byte.rate", Rate, "", "Bytes from one connection, such as `1 MB/s`. Beyond it reading pauses").unset("unlimited").reading(bandwidthLimit).on(sendingAccepts.or(httpProxies), notBalancers),
	row("kz:client.ipv6.prefix", Integer, "64", "Leading bits of an IPv6 address that count as one client address").reading(prefixLength).on(countingAddresses),
}

// maxCount bounds the numbers in limits.
const maxCount = 1_000_000_000

var (
	networkList    = &syntax{"examples: 10.0.0.0/8 or 192.0.2.7,2001:db8::/32, or all, or none", anyValue(parseNetworkList)}
	countLimit     = &syntax{"write a whole number such as 100, or unlimited", anyValue(parseCountLimit)}
	bandwidthLimit = &syntax{"examples: 64k, 500 kB/s, 1 MB/s, 8 Mbit/s, unlimited", anyValue(parseBandwidth)}
	prefixLength   = &syntax{"write a prefix length from 1 to 128, such as 56", anyValue(parsePrefixLength)}
)

func anyValue[T any](parse func(string) (T, bool)) func(string) (any, bool) {
	return func(text string) (any, bool) { return parse(text) }
}

// isUnlimited reports whether text lifts a limit, such as one from service-defaults.
func isUnlimited(text string) bool {
	return slices.Contains([]string{"0", "unlimited", "none", "off", "disabled"}, strings.ToLower(text))
}

func parseNetworkList(text string) ([]netip.Prefix, bool) {
	switch strings.ToLower(text) {
	case "none":
		return nil, true
	case "all":
		text = "0.0.0.0/0,::/0"
	}
	return parseNetworks(text)
}

// withHostBits returns the first network of a list that has bits set beyond its prefix, which is often a mistyped
// length.
func withHostBits(text string) (network netip.Prefix, found bool) {
	items, _ := parseCSV(text)
	for _, item := range items {
		if p, err := netip.ParsePrefix(item); err == nil && p != p.Masked() {
			return p, true
		}
	}
	return network, false
}

func parseCountLimit(text string) (int, bool) {
	n, ok := parseDigits(text)
	return int(n), ok && n <= maxCount || isUnlimited(text)
}

func parsePrefixLength(text string) (int, bool) {
	n, ok := parseDigits(strings.TrimPrefix(text, "/"))
	return int(n), ok && n >= 1 && n <= 128
}

// frequencyForm is a number, what it counts, and the period. The r is nginx's, as in 10r/s.
var frequencyForm = regexp.MustCompile(`^([\d.]+)\s*(?:r|req|requests?|handshakes?|connections?|msgs?|messages?)?\s*(?:(?:/|per\s)\s*(\S.*))?$`)

// parseFrequency reads 10, 10/s, 10r/s, 30 per minute, 5/10s.
func parseFrequency(text string) (Frequency, bool) {
	m := frequencyForm.FindStringSubmatch(strings.ToLower(text))
	if isUnlimited(text) || m == nil {
		return Frequency{}, isUnlimited(text)
	}
	period := m[2]
	if period == "" || !isDigit(rune(period[0])) {
		period = "1" + period
	}
	const scale = 1_000_000
	count, isNumber := multiply(m[1], scale)
	d, isPeriod := parseInterval(period)
	f := Frequency{float64(count) / scale, d}
	return f, isNumber && isPeriod && d > 0 && f.Count <= maxCount && f.Count*float64(day) >= float64(d)
}

// bandwidthForm is a number, its unit, and "per second" in some spelling.
var bandwidthForm = regexp.MustCompile(`^([\d.]+)\s*([A-Za-z]*?)\s*(?i:(?:/|per\s)\s*(?:s|sec|second))?$`)

// parseBandwidth reads the units of parseRate in any letter case, and 64k as parseSize does. It refuses Mb and mbps,
// which are bits to some and bytes to others, but not Mbps.
func parseBandwidth(text string) (int64, bool) {
	m := bandwidthForm.FindStringSubmatch(text)
	if isUnlimited(text) || m == nil {
		return 0, isUnlimited(text)
	}
	number, unit := m[1], m[2]
	switch low := strings.ToLower(unit); {
	case slices.Contains([]string{"Kb", "Mb", "Gb"}, unit):
		return 0, false
	case slices.Contains([]string{"bps", "kbps", "Kbps", "Mbps", "Gbps"}, unit):
		unit = strings.TrimSuffix(unit, "ps") + "it"
	case slices.Contains([]string{"", "k", "m", "g", "byte", "bytes"}, low):
		n, ok := parseSize(number + unit)
		return n, ok && n > 0
	}
	for known := range rateUnits {
		if strings.EqualFold(known, unit+"/s") {
			return parseRate(number + known)
		}
	}
	return 0, false
}

// clientLimits notes where the limits are written, and warns of those that do not do what they seem to.
func (l *loader) clientLimits(n *node, s settings, o *ClientLimits) {
	for _, e := range clientLimitRows {
		if !s.has(e.Name) {
			continue
		}
		if o.Places == nil {
			o.Places = make(map[string]Pos)
			o.Service, _ = n.value("name")
		}
		o.Places[e.Name] = s.pos(e.Name)
	}
	warn := func(tag, why string) {
		if c := s.node(tag); c != nil && c.parent.parent == n && !isUnlimited(c.text) {
			l.warnf(c.pos, "KZ-16", "%s: <%s> %s", l.service(n), tag, why)
		}
	}
	for _, tag := range []string{"kz:client.allow", "kz:client.deny"} {
		if c := s.node(tag); c != nil {
			if p, found := withHostBits(c.text); found {
				warn(tag, fmt.Sprintf("has %s, which covers all of %s; write that, or %s for the one address", p, p.Masked(), p.Addr()))
			}
		}
	}
	if kind := n.one("type"); kind != nil && kind.text == "balancer" {
		warn("kz:client.connections", "counts only the clients that a balancer relays to other members; write it in the balanced services")
	}
	if s.has("kz:client.allow") && len(o.Allow) == 0 {
		l.errorf(s.pos("kz:client.allow"), "KZ-16", "%s: <kz:client.allow> lists no network; write all to admit every address, or <kz:client.deny>all</kz:client.deny> to admit none", l.service(n))
	}
}
