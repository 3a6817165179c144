package client

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"net/http"
	"net/netip"
	"net/url"
	"strconv"
	"sync"
	"time"

	"github.com/kzfast/kzfast/wsproto"
)

// Dial connects to uri (ws, wss, or http and https in their place), follows
// redirects to the member that answers, and returns the open connection. ctx
// bounds the attempt only. The errors are those of this package, such as
// [*StatusError] and [ErrNoMember], or the network's.
func Dial(ctx context.Context, uri string, o Options) (*Conn, error) {
	d, err := newDialer(uri, o)
	if err != nil {
		return nil, fmt.Errorf("dial: %w", err)
	}
	return d.dial(ctx)
}

// A dialer makes attempts for one original URI.
type dialer struct {
	o   Options
	uri string       // the original one
	jar *affinityJar // it is o.Jar

	probes  bool          // a held handshake may outlast AnswerTimeout, which the caller has not set
	maxWait time.Duration // for one host, even if it holds the handshake

	// What the attempt under way began with.
	origin    *url.URL
	header    http.Header
	protocols []string

	// Of the handshake under way.
	inBand      bool // it has .kl=Y
	isAnonymous bool // it has none of the caller's credentials, because a redirect may have led to a login page

	last     error        // how the attempt or connection before ended
	blamed   []netip.Addr // addresses that failed, the latest last
	returned bool         // from a member that did not take us, since the last connection
	stays    bool         // at the original URI: we ask for no redirect
	mover    string       // by which a Client may be asked to move; "" for a single Conn
	canDefer bool         // the attempt is for a move that can wait
	late     int          // attempts since then that ended without an answer in time
	cursor   cursor       // of a Client in a feed
	sessions sessionCache

	word      string      // by which we ask for a resumable session
	preparing *sync.Mutex // held during Options.Prepare; shared with the dialers of returns
	sessionID string      // in a dialer of returns, as is session
	session   *Conn
}

func newDialer(uri string, o Options) (*dialer, error) {
	probes, limit := o.AnswerTimeout == 0, cmp.Or(o.HandshakeTimeout, maxWait)
	o, err := o.withDefaults()
	if err != nil {
		return nil, err
	}
	jar := &affinityJar{CookieJar: o.Jar}
	o.Jar = jar
	d := &dialer{o: o, uri: uri, jar: jar, probes: probes, maxWait: limit, cursor: cursor{unpinned: make(chan struct{}, 1)}, preparing: new(sync.Mutex)}
	d.word = strconv.FormatUint(rand.Uint64(), 36)
	// What cannot be sent is told now, not at every attempt.
	return d, d.begin(Attempt{URI: uri, Header: o.Header, Subprotocols: o.Subprotocols})
}

// dial makes one attempt. When a member that the balancer named does not take
// us, it goes back to the original URI, the first time at once. When a second one
// does not, the next attempt asks for no redirect: members may be out of reach for us.
func (d *dialer) dial(ctx context.Context) (c *Conn, err error) {
	defer func() { d.last = err }()
	if err = d.prepare(ctx); err != nil {
		return nil, err
	}
	c, named, err := d.follow(ctx)
	if errors.Is(err, wsproto.ErrDeflate) { // this server compresses in another way only
		d.o.Compress = false
		c, named, err = d.follow(ctx)
	}
	refused := func() bool {
		return err != nil && named && !misled(err) && !errors.Is(err, ErrLoginRedirect) && ctx.Err() == nil
	}
	if refused() && !d.returned {
		d.returned = true
		c, named, err = d.follow(ctx)
	}
	d.stays = refused() || d.stays && err == nil
	if refused() {
		err = fmt.Errorf("%w: %w", errNotTaken, err)
	}
	if err == nil && d.session == nil && c.header.Get(sessionHeader) == d.word {
		c, err = d.beginSession(ctx, c)
	}
	switch {
	case err == nil:
		d.returned, d.late = false, 0
	case errors.Is(err, context.DeadlineExceeded):
		d.late++
	}
	return c, err
}

// patience is how long one address may take for a step: longer when several
// attempts have got no answer in time.
func (d *dialer) patience() time.Duration {
	return d.o.AnswerTimeout << min(2, max(0, d.late-1))
}

// follow goes from the original URI to the member that answers. named reports
// whether a redirect was followed.
func (d *dialer) follow(ctx context.Context) (c *Conn, named bool, err error) {
	seen := make(map[string]bool)
	at := d.origin
	defer func() {
		if d.isAnonymous && err != nil {
			err = fmt.Errorf("%w: %w", ErrLoginRedirect, err)
		}
		d.isAnonymous = false
	}()
	for hops := 0; ; hops++ {
		name := bare(at)
		if seen[name] {
			return nil, true, fmt.Errorf("dial %s: %w at %s", shown(d.origin), ErrLoop, shown(at))
		}
		seen[name] = true
		if hops > d.o.MaxRedirects {
			return nil, true, fmt.Errorf("dial %s: %w, limit %d", shown(d.origin), ErrTooManyRedirects, d.o.MaxRedirects)
		}
		c, next, err := d.ask(ctx, at)
		if c != nil {
			return c, hops > 0, nil
		}
		from := at
		if err == nil {
			at, err = d.target(from, next)
		}
		if err != nil {
			return nil, hops > 0, fmt.Errorf("dial %s: %w", shown(from), err)
		}
	}
}

// ask is hop, repeated in-band if that is the only way to tell a balancer's redirect from that of a login server.
func (d *dialer) ask(ctx context.Context, u *url.URL) (*Conn, *redirect, error) {
	d.inBand = d.o.InBand && !d.stays
	c, next, err := d.hop(ctx, u)
	if next != nil && d.needsConfirmation(u, next) {
		// Without the affinity cookie of that response, which would tell the balancer that its member has failed.
		d.inBand = true
		c, next, err = d.hop(ctx, u)
	}
	if next != nil && next.response != nil {
		d.o.Jar.SetCookies(webURL(u), next.response.cookies())
	}
	return c, next, err
}

// target returns the URI to dial after r, and withholds the caller's credentials from there on if it may be a login page.
func (d *dialer) target(from *url.URL, r *redirect) (*url.URL, error) {
	to, err := redirected(from, r.location)
	if err != nil {
		return nil, err
	}
	if !d.isAnonymous && (d.hasCredentials() || d.mayRevealQuery(to)) && d.mayBeLogin(r, from, to) {
		if len(d.protocols) > 0 || d.mayRevealQuery(to) { // without its subprotocols, a connection is of no use to the caller
			return nil, fmt.Errorf("%w: %s: %w", ErrLoginRedirect, shown(to), r.response.refusal(time.Now()))
		}
		d.isAnonymous = true
	}
	if d.inBand && (!d.o.InBand || d.stays) { // it was a confirmation
		to = withoutToken(to)
	}
	return to, nil
}

// hop connects to one host: an open connection, a redirect, or an error.
func (d *dialer) hop(parent context.Context, u *url.URL) (c *Conn, next *redirect, err error) {
	parent, cancel := context.WithTimeout(parent, d.maxWait)
	defer cancel()
	ctx, stop := withIdleTimeout(parent, d.o.HandshakeTimeout)
	defer stop()
	defer func() {
		if c == nil {
			d.cursor.unpin()
		}
	}()
	if d.inBand {
		u = withToken(u)
	}
	first, err := d.reach(ctx, u, ctx.restart)
	if err != nil {
		if ctx.Err() != nil {
			err = ctx.Err()
		}
		return nil, nil, err
	}
	release := bound(ctx, first.raw)
	c, next, err = d.upgrade(ctx, first, u)
	if late := release(); late != nil {
		next, err = nil, late
	}
	if err != nil || next != nil {
		first.raw.Close()
		return nil, next, err
	}
	first.raw.SetDeadline(time.Time{})
	c.start()
	return c, nil, nil
}

// upgrade makes of an answer what it is: a connection, a redirect or a refusal.
func (d *dialer) upgrade(ctx context.Context, first *contact, u *url.URL) (c *Conn, next *redirect, err error) {
	a := first.answer
	if location := a.location(); location != "" {
		return nil, &redirect{location, a}, nil
	}
	d.o.Jar.SetCookies(webURL(u), a.cookies())
	if a.status != http.StatusSwitchingProtocols {
		if a.status >= http.StatusInternalServerError {
			d.blame(first.addr)
		}
		return nil, nil, a.refusal(time.Now())
	}
	c = newConn(first.raw, first.rest, &d.o)
	c.uri, c.header, c.addr = bare(a.member(u)), a.header, first.addr
	c.in.lim.RSV1 = a.small
	if d.mover != "" {
		c.move = "\uf0ffM" + d.mover
	}
	if d.session != nil {
		c.move, c.moves = d.session.move, d.session.moves
	}
	c.follows = d.follows()
	if !d.inBand {
		return c, nil, nil
	}
	location, err := c.directive(ctx)
	if location != "" {
		next = &redirect{location: location}
	}
	return c, next, err
}

// directive reads the first message of an InBand connection: a redirect, or
// nothing when the conversation begins here. What is no directive is kept for
// the application.
func (c *Conn) directive(ctx context.Context) (next string, err error) {
	c.raw.SetReadDeadline(time.Now().Add(c.o.DirectiveTimeout))
	if ctx.Err() != nil {
		return "", ctx.Err()
	}
	for {
		op, data, err := c.in.next()
		var slow net.Error
		switch {
		case errors.As(err, &slow) && slow.Timeout() && ctx.Err() == nil:
			return "", nil
		case err != nil:
			return "", err
		case op == wsproto.OpPing:
			c.pong(data)
		case op == wsproto.OpClose:
			code, reason, _ := wsproto.ParseClose(data)
			return "", &CloseError{Code: code, Reason: string(reason), Remote: true}
		case op == wsproto.OpPong:
		default:
			return c.obey(op, data)
		}
	}
}

func (c *Conn) obey(op wsproto.Opcode, data []byte) (next string, err error) {
	const mark = "\uf0ff"
	switch text := string(data[:min(len(data), len(mark)+1)]); {
	case text == mark+"N" && len(data) == len(text):
		return "", nil
	case text == mark+"R" && len(data) == len(text):
		return "", ErrNoMember
	case text == mark+"R":
		// The balancer has said its last word; it may not wait for ours.
		c.sendClose(wsproto.CodeNormal, "")
		return string(data[len(text):]), nil
	}
	c.first = &Message{Text: op == wsproto.OpText, Data: data}
	return "", nil
}

// connect opens TCP to one address where w begins, goes on through the proxy, and opens TLS for wss.
func (d *dialer) connect(ctx context.Context, w route, addr netip.Addr) (net.Conn, error) {
	tcp, cancel := context.WithTimeout(ctx, d.patience())
	defer cancel()
	c, err := d.o.DialContext(tcp, "tcp", net.JoinHostPort(addr.String(), port(w.firstHop())))
	if err == nil && w.via != nil {
		tunnel, cancel := context.WithTimeout(ctx, d.patience())
		defer cancel()
		c, err = d.tunnel(tunnel, c, w)
	}
	if err != nil || w.to.Scheme != "wss" {
		return c, w.wrapError(err)
	}
	secure, cancel := context.WithTimeout(ctx, d.patience())
	defer cancel()
	return encrypt(secure, c, d.tlsConfig(), w.to.Hostname())
}

func (d *dialer) lookup(ctx context.Context, host string) ([]netip.Addr, error) {
	if a, err := netip.ParseAddr(host); err == nil {
		return []netip.Addr{a}, nil
	}
	addrs, err := d.o.LookupNetIP(ctx, host)
	if err == nil && len(addrs) == 0 {
		err = fmt.Errorf("lookup %s: no address", host)
	}
	for i := range addrs {
		addrs[i] = addrs[i].Unmap()
	}
	return addrs, err
}

// encrypt opens TLS on c, which it closes after an error.
func encrypt(ctx context.Context, c net.Conn, cfg *tls.Config, host string) (net.Conn, error) {
	if cfg == nil {
		cfg = new(tls.Config)
	}
	cfg.ServerName = cmp.Or(cfg.ServerName, host)
	cfg.NextProtos = nil // HTTP/2 has no place for this handshake
	t := tls.Client(&watchedConn{Conn: c}, cfg)
	if err := t.HandshakeContext(ctx); err != nil {
		c.Close()
		return nil, err
	}
	return t, nil
}
