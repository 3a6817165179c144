package conf

import (
	"errors"
	"slices"
	"strings"
	"time"
)

// A service that connects to pool://NAME/PATH gets an ordinary connect for each address of the pool, and the pool's
// options. Every rule about a service's backends therefore sees the real addresses.

const poolPrefix = PoolType + "://"

// cutPool splits a connect that names a pool into that name and the path with the query.
func cutPool(connect string) (name, target string, ok bool) {
	if len(connect) < len(poolPrefix) || !strings.EqualFold(connect[:len(poolPrefix)], poolPrefix) {
		return "", "", false
	}
	name = connect[len(poolPrefix):]
	if i := strings.IndexAny(name, "/?#"); i >= 0 {
		name, target = name[:i], name[i:]
	}
	return name, target, true
}

// poolConnect returns the first <connect> of n that names a pool, or nil.
func poolConnect(n *node) *node {
	for _, c := range n.children {
		if _, _, ok := cutPool(c.text); ok && c.hasTag("connect") && !c.bad {
			return c
		}
	}
	return nil
}

// poolOf returns the pool that the service n connects to. It is nil if there is none.
func (l *loader) poolOf(n *node) *poolDecl {
	c := poolConnect(n)
	if c == nil || n.hasTag(poolTag) {
		return nil
	}
	name, _, _ := cutPool(c.text)
	return l.pools[name]
}

// poolNodeOf returns the element of the pool that the service n connects to, or nil.
func (l *loader) poolNodeOf(n *node) *node {
	if d := l.poolOf(n); d != nil {
		return d.n
	}
	return nil
}

// joinPool gives s the backends of the pool that its connect c names.
func (l *loader) joinPool(n, c *node, s *Service, t *serviceType) {
	name, target, _ := cutPool(c.text)
	d, all := l.pools[name], slices.Concat(n.all("connect"), n.one("properties").all("connect"))
	switch {
	case t.properties == nil || t.properties.row("kz:connect.policy") == nil:
		l.errorf(c.pos, "KZ-27", "%s: type %q cannot use a pool, only proxy, amqp.proxy and http.proxy can; write a <connect> for each address", l.service(n), t.name)
	case d == nil:
		l.errorf(c.pos, "KZ-27", "%s: there is no pool %q; %s", l.service(n), shown(name), l.unknownPoolRemedy(name))
	case len(all) > 1:
		other := all[slices.IndexFunc(all, func(o *node) bool { return o != c })]
		l.errorf(other.pos, "KZ-27", "%s: a service that uses pool %q has no other <connect>; add the address to the pool at %s, or remove it", l.service(n), name, d.n.pos.from(other.pos))
	default:
		key := t.name + " " + target
		if d.connects[key] == nil {
			d.connects[key] = l.poolConnects(n, c, d, t)
		}
		s.Connects = d.connects[key]
		l.checkPoolOptions(n, d)
	}
	if s.Connects == nil {
		l.unsure = true
		return
	}
	s.Pool, d.Users = d.Pool, append(d.Users, s)
	if p := d.Service.HTTPProxy; p != nil && t.name == "http.proxy" { // sticky clients stay as long as any user waits
		p.ConnectTimeout = max(p.ConnectTimeout, valueOf[time.Duration](settingsOf(t.properties, n.one("properties")), "kz:connect.timeout"))
	}
}

func (l *loader) unknownPoolRemedy(name string) string {
	var names []string
	for _, d := range l.poolList {
		if strings.EqualFold(name, d.Name) || isSlip(name, d.Name) {
			return "did you mean " + d.Service.Name + "?"
		}
		names = append(names, d.Name)
	}
	if len(names) == 0 {
		return "declare it in a <" + poolTag + "> with a <name> and a <connect> for each address"
	}
	return "declare it in a <" + poolTag + ">, or write one of: " + shown(list(names))
}

// poolConnects returns the URIs at which a service of type t reaches the addresses of d, or nil after an error.
func (l *loader) poolConnects(n, c *node, d *poolDecl, t *serviceType) (all []URI) {
	for _, address := range d.Service.Connects {
		u, err := connectAt(address, c.text, t)
		if fault, ok := errors.AsType[*uriError](err); ok {
			l.errorf(c.pos, fault.rule, "%s: connect %v", l.service(n), err)
			return nil
		}
		if slices.Contains(all, u) {
			l.errorf(c.pos, "KZ-27", "%s: pool %q has %s twice, as HTTP and as WebSocket; remove one", l.service(n), d.Name, u.Authority())
			return nil
		}
		all = append(all, u)
	}
	return slices.Clip(all)
}

// connectAt returns the URI at which a service of type t reaches one address of the pool that its connect names. An
// http.proxy speaks HTTP to a web server, and any other service WebSocket.
func connectAt(address URI, connect string, t *serviceType) (URI, error) {
	name, target, _ := cutPool(connect)
	written, err := parseURI("http://pool"+target, shown(connect))
	u := address.HTTP()
	if t.name != "http.proxy" {
		u = asWebSocket(u)
	}
	switch {
	case err != nil:
		return URI{}, err
	case !slices.Contains(t.connects, u.Scheme):
		return URI{}, uriFault("KZ-27", "%s: type %q cannot speak %s to the addresses of pool %q; change the type, or their scheme", shown(connect), t.name, u.Scheme, name)
	case u.Raw() && written.target() != "/":
		return URI{}, uriFault("U-5", "%s: the %s addresses of pool %q have no path; remove it", shown(connect), u.Scheme, name)
	case !u.Raw():
		u.Path, u.Query = written.Path, written.Query
	}
	return u, nil
}

// isPoolOption reports whether only the pool may set an option of a service's connect-options or properties. Such
// options choose a backend or say how it is reached, which the pool's one health check must do as its users do.
func isPoolOption(tag string) bool {
	return poolPropertiesBlock.row(tag) != nil || reverseOnly(connectBlock, tag) ||
		strings.HasPrefix(strings.TrimPrefix(tag, "kz:"), "ssl.") || strings.HasSuffix(tag, ".transport") ||
		slices.Contains([]string{fingerprintRow.Name, sourceOption, "kz:proxy.protocol"}, tag)
}

// checkPoolOptions finds the options of the service n that stand in its pool, or belong there.
func (l *loader) checkPoolOptions(n *node, d *poolDecl) {
	for _, b := range []struct {
		tag   string
		block *block
	}{{"properties", poolPropertiesBlock}, {"connect-options", connectBlock}} {
		inPool := settingsOf(b.block, d.n.one(b.tag))
		for _, c := range settingsOf(b.block, n.one(b.tag)).inOrder() {
			switch tag := c.entry.canonical(); {
			case inPool.has(tag):
				l.errorf(c.pos, "KZ-27", "%s: <%s> is also set in pool %q, at %s; remove it here", l.service(n), c.tag(), d.Name, inPool.pos(tag).from(c.pos))
			case b.block.row(tag) != nil && isPoolOption(tag):
				l.errorf(c.pos, "KZ-27", "%s: <%s> applies to all services of pool %q; move it to the <%s> of that pool, at %s", l.service(n), c.tag(), d.Name, b.tag, d.n.pos.from(c.pos))
			}
		}
	}
}

// checkPoolUser finds the options of a pool that do not fit the clients of its user s.
func (l *loader) checkPoolUser(n *node, s *Service) {
	p, u := l.pools[s.Pool.Name].properties, *s.Upstream()
	l.checkHashKey(n, s, p, u.Hash)
	u.Cookie.KeyFile = "" // the pool has read it
	l.checkCookie(n, s, p, &u)
	if s.Proxy != nil {
		l.checkPrepared(n, s, p)
	}
	l.hintStrippedPath(n, s)
}
