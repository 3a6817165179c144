package conf

import (
	"cmp"
	"crypto/tls"
	"slices"
	"strings"
)

var (
	endpointRows = []Entry{
		row("socks.transport", URIValue, "", "Tunnel endpoint for a `socks://` transport: a `ws`, `wss`, `tcp` or `ssl` URI").unset("host and port of the socks URI, with TLS for `socks+ssl`").perHost().needs(NewProcessForTunnels),
		oneOf("socks.mode", "forward", "Must be `reverse` for a `socks://` transport: the inner gateway connects, and the outer gateway listens. Forward SOCKS is not supported", means("forward", false), means("reverse", true)),
		row("socks.ssl.ciphers", CSV, "", "Cipher suites of a TLS tunnel endpoint that does not share its port with accepts").unset("`ssl.ciphers`, if there is no other TLS layer").breaking("O-4", "").each(cipherFault).or("socks.tls.ciphers"),
		row("socks.ssl.protocols", CSV, "", "TLS versions of such an endpoint").withKeywords(tlsVersions...).unset("`ssl.protocols`, if there is no other TLS layer").or("socks.tls.protocols"),
		row("kz:socks.ssl.groups", CSV, "", "Key exchange groups of such an endpoint").unset("`kz:ssl.groups`, if there is no other TLS layer").reading(tlsGroupList),
	}

	// innerRows belong in accept-options.
	innerRows = slices.Concat(endpointRows, []Entry{
		row("socks.retry.maximum.interval", Interval, "30 s", "Maximum backoff between attempts to reach the tunnel endpoint. The shortest value of its services applies").except("2 s", "with `kz:reverse`").zeroIsDefault().needs(NewProcessForTunnels),
		row("socks.timeout", Interval, "", "No meaning on an inner gateway").as(Ignored, "clients wait at the outer gateway, by this option in its connect-options"),
		oneOf("socks.ssl.verify-client", "none", "No meaning on an inner gateway", verifyClientWords...).as(Ignored, "the outer gateway asks for certificates, by this option in its connect-options").or("socks.tls.verify-client"),
		row("kz:reverse", URIValue, "", "Makes this an inner gateway: the tunnel endpoint (`wss`, `ws`, `ssl` or `tcp`) to connect to. The accepts become tunnel names and open no port").perHost().needs(NewProcessForTunnels),
		row("kz:reverse.key", Path, "", "File of up to 8 keys from `kzfast keys --make`. The outer gateway must have one of them").needs(NewProcessForTunnels),
		row("kz:reverse.proxy", Name, "", "HTTP proxy for reaching the tunnel endpoint: `http://[user:password@]host:port`").unset("`-Dhttp.proxyHost`, else `HTTPS_PROXY` or `HTTP_PROXY`"),
	})

	// outerRows belong in connect-options.
	outerRows = slices.Concat(endpointRows, []Entry{
		row("socks.timeout", Interval, "10 s", "How long a client waits for an inner gateway. The longest value of a name's services applies").zeroIsDefault().needs(NewProcessForTunnels),
		row("socks.retry.maximum.interval", Interval, "", "No meaning on an outer gateway").as(Ignored, "the inner gateway connects, by this option in its accept-options"),
		oneOf("socks.ssl.verify-client", "none", "Verify an inner gateway's certificate against the truststore before it may bind the service's names", verifyClientWords...).or("socks.tls.verify-client").needs(NewProcessForTunnels),
		oneOf("ssl.verify-client", "", "Like `socks.ssl.verify-client`, and also works with `kz:reverse`", verifyClientWords...).unset("none").or("tls.verify-client").needs(NewProcessForTunnels),
		row("tcp.bind", BindValue, "", "Listen address of the tunnel endpoint").unset("that of an accept with the same host and port, else the endpoint's; all addresses for a host name in `kz:reverse`"),
		row("kz:reverse", URIValue, "", "Makes this an outer gateway: the tunnel endpoint (`wss`, `ws`, `ssl` or `tcp`) to listen at. The connects become tunnel names and are not resolved").perHost().needs(NewProcessForTunnels),
		row("kz:reverse.key", Path, "", "File of keys from `kzfast keys --make`. An inner gateway needs one of them to bind the service's names").needs(NewProcessForTunnels),
		row("kz:reverse.from", Name, "", "Inner gateways that may bind the service's names, separated by commas: common names or DNS names of client certificates, or `key:ID`. If keys are configured and none is listed, any of them is required as well. `*` admits any that passes the key and certificate checks: without those, anyone may bind").unset("any that passes the key and certificate checks").needs(NewProcessForTunnels),
	})
)

// reverseOnly reports whether an option in a block applies only to reversed accepts or connects.
func reverseOnly(b *block, tag string) bool {
	return strings.HasPrefix(strings.TrimPrefix(tag, "kz:"), "socks.") || strings.HasPrefix(tag, "kz:reverse") || b == connectBlock && (tag == "tcp.bind" || tag == "ssl.verify-client")
}

// own reports whether an option is set in the service itself rather than in service-defaults.
func (s settings) own(n *node, tag string) bool { return s.has(tag) && s.node(tag).parent.parent == n }

// checkReverseAlone finds transport options that conflict with kz:reverse.
func (l *loader) checkReverseAlone(n *node, s settings) {
	if !s.has("kz:reverse") {
		return
	}
	for _, tag := range s.tags() {
		socks := tag == "socks.mode" || tag == "socks.transport" // in service-defaults they may be meant for other services
		if socks && s.own(n, tag) || !socks && strings.HasSuffix(tag, ".transport") {
			l.errorf(s.pos(tag), "KZ-23", "%s: <%s> cannot be used with <kz:reverse> (%s), which already defines how the two gateways connect; remove one of the two", l.service(n), s.node(tag).tag(), s.pos("kz:reverse").from(s.pos(tag)))
		}
	}
}

// checkUnusedReverse warns about tunnel options in the block of a service that is not reversed, and records which
// blocks of service-defaults are in use.
func (l *loader) checkUnusedReverse(n *node, s settings, t Transports, all []URI, reversed bool) {
	if reversed {
		l.reversing[s.block] = true
		return
	}
	if len(all) == 0 || len(s.nodes) == 0 || l.unsure {
		return
	}
	what, u := strings.TrimSuffix(s.block.name, "-options"), all[0]
	for _, layer := range layers {
		if tag := layer + ".transport"; t[layer].socks() && s.own(n, tag) {
			l.warnf(s.pos(tag), "KZ-23", "%s: <%s> has no effect, %s %s has no layer %s and is not reversed; write <%s.transport>", l.service(n), tag, what, u, layer, u.layer())
			return
		}
	}
	for _, tag := range s.tags() {
		c := s.node(tag)
		switch {
		case !s.own(n, tag) || !reverseOnly(s.block, tag) || s.block.row(tag).State != Served || c.parent.spoilt("kz:reverse"):
			continue
		case strings.HasPrefix(tag, "socks."):
			l.warnf(c.pos, "KZ-23", "%s: <%s> has no effect, %s %s is not reversed; add <%s.transport>socks://HOST:PORT</%[5]s.transport>, or remove the socks options", l.service(n), c.tag(), what, u, u.layer())
		case strings.HasPrefix(tag, "kz:"):
			l.warnf(c.pos, "KZ-23", "%s: <%s> has no effect, %s %s is not reversed; add <kz:reverse> with the tunnel endpoint, or remove it", l.service(n), c.tag(), what, u)
		default:
			l.warnf(c.pos, "KZ-5", "%s: <%s> is ignored: in <connect-options> it applies to a tunnel endpoint, and %s %s is not reversed; remove it, or move it to <accept-options>", l.service(n), c.tag(), what, u)
		}
		return
	}
}

// checkUnusedReverseDefaults warns about tunnel options in service-defaults if no service is reversed on that side.
func (l *loader) checkUnusedReverseDefaults() {
	for _, b := range []*block{acceptBlock, connectBlock} {
		s := settingsOf(b, l.defaults.one(b.name))
		for _, tag := range s.tags() {
			c := s.node(tag)
			if (reverseOnly(b, tag) || strings.HasPrefix(schemeOf(c.text), "socks")) && b.row(tag).State == Served && !l.reversing[b] && !l.unsure {
				l.warnf(c.pos, "KZ-23", "<%s> of <service-defaults> has no effect, no %s is reversed; add <kz:reverse> to a service, or put the layer of its URI on socks://, or remove the option", c.tag(), strings.TrimSuffix(b.name, "-options"))
				break
			}
		}
	}
}

// endpointTLS returns an endpoint's TLS options, and one of the elements that set them, if any. A service's own ssl
// options apply to the endpoint if it has no other TLS layer.
func (l *loader) endpointTLS(n *node, s settings, c Carrier) (o TLSOptions, from *node) {
	tagOf := func(tag string) string {
		if plain := strings.Replace(tag, "socks.", "", 1); !s.has(tag) && s.own(n, plain) && !c.TLS {
			return plain
		}
		return tag
	}
	ciphers, protocols, groups := tagOf("socks.ssl.ciphers"), tagOf("socks.ssl.protocols"), tagOf("kz:socks.ssl.groups")
	o = TLSOptions{Encryption: true}
	o.Ciphers, _ = s.value(ciphers).([]string)
	o.Protocols, _ = s.value(protocols).([]string)
	o.Groups, _ = s.value(groups).([]tls.CurveID)
	l.checkTLSVersions(n, s, protocols, &o)
	l.checkTLSGroups(n, s, groups, o)
	return o, cmp.Or(s.node(ciphers), s.node(protocols), s.node(groups))
}

// reverseKeys reads the file that kz:reverse.key names, and caches it.
func (l *loader) reverseKeys(n *node, s settings) []ByteKey {
	if !s.has("kz:reverse.key") {
		return nil
	}
	path, at := l.path(s.text("kz:reverse.key")), s.pos("kz:reverse.key")
	keys, read := l.keyFiles[path]
	if !read {
		var err error
		keys, err = l.readKeys(path, 16, 24, 32)
		if err != nil {
			l.errorf(at, "KZ-15", "%s: <kz:reverse.key> %s: %v", l.service(n), path, err)
		}
		l.keyFiles[path] = keys
	}
	if s.block == acceptBlock && len(keys) > maxInnerKeys {
		l.errorf(at, "KZ-15", "%s: <kz:reverse.key> %s has %d keys, an inner gateway presents at most %d; remove the oldest", l.service(n), path, len(keys), maxInnerKeys)
	}
	return keys
}

// keyPrefix marks the items of kz:reverse.from that are key ids.
const keyPrefix = "key:"

// anyGateway is the value of kz:reverse.from that restricts nothing. It allows a name without a key or certificate check.
const anyGateway = "*"

// reverseFrom parses kz:reverse.from. Spaces are not separators, because common names contain them.
func (l *loader) reverseFrom(n *node, s settings, keys []ByteKey) (from []string) {
	if s.text("kz:reverse.from") == anyGateway {
		return nil
	}
	at := s.pos("kz:reverse.from")
	for item := range strings.FieldsFuncSeq(s.text("kz:reverse.from"), func(r rune) bool { return r == ',' || r == ';' || r == '\n' }) {
		item = strings.TrimSpace(item)
		if id, ok := strings.CutPrefix(strings.ToLower(item), keyPrefix); ok {
			id = strings.TrimSpace(id)
			item = keyPrefix + id
			switch {
			case !s.has("kz:reverse.key"):
				l.errorf(at, "KZ-23", "%s: <kz:reverse.from> names %s, but there are no keys; add <kz:reverse.key> with their file", l.service(n), shown(item))
			case keys != nil && !slices.ContainsFunc(keys, func(k ByteKey) bool { return k.ID == id }):
				l.errorf(at, "KZ-23", "%s: <kz:reverse.from> names %s, which the file of <kz:reverse.key> lacks; write one or more of %s, with commas between them", l.service(n), shown(item), keyNames(keys))
			}
		}
		if item != "" && !slices.Contains(from, item) {
			from = append(from, item)
		}
	}
	if slices.Contains(from, anyGateway) {
		l.errorf(at, "KZ-23", "%s: <kz:reverse.from> has %s in a list; write it alone to admit any inner gateway, or remove it", l.service(n), anyGateway)
	}
	if s.has("kz:reverse.from") && from == nil {
		l.errorf(at, "KZ-23", "%s: <kz:reverse.from> is empty; write certificate names or key:ID, separated by commas", l.service(n))
	}
	return from
}

func keyNames(keys []ByteKey) string {
	return listFirst(keys, func(k ByteKey) string { return keyPrefix + k.ID })
}

// listFirst lists the names of the first few items, for a message.
func listFirst[T any](items []T, name func(T) string) string {
	const maxShown = 8
	var names []string
	for _, item := range items[:min(len(items), maxShown)] {
		names = append(names, name(item))
	}
	if len(items) > maxShown {
		names = append(names, "...")
	}
	return list(names)
}

// isCertName reports whether an item of kz:reverse.from is a certificate's name.
func isCertName(item string) bool { return !strings.HasPrefix(item, keyPrefix) }

// verifyClient returns the stricter of the two options that request certificates from inner gateways.
func verifyClient(s settings) (verify tls.ClientAuthType, tag string) {
	for _, verify := range []tls.ClientAuthType{tls.RequireAndVerifyClientCert, tls.VerifyClientCertIfGiven} {
		for _, tag := range []string{"socks.ssl.verify-client", "ssl.verify-client"} {
			if valueOf[tls.ClientAuthType](s, tag) == verify {
				return verify, tag
			}
		}
	}
	return tls.NoClientCert, ""
}
