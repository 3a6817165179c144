package draft

import (
	"fmt"
	"net"
	"net/netip"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"github.com/kzfast/kzfast/conf"
	"golang.org/x/net/idna"
)

// A front is the address that clients connect to.
type front struct {
	Secure           bool
	Host, Port, Path string
}

// A FrontError says that an answer does not go with what clients connect to: either can be changed.
type FrontError struct{ error }

func frontError(format string, args ...any) error { return &FrontError{fmt.Errorf(format, args...)} }

// Usual is what clients connect to unless somebody says otherwise.
func (p *Plan) Usual() string { return p.here(8000) }

// here is an address of this machine, at that port or the next one that the server behind the gateway leaves free.
func (p *Plan) here(port int) string {
	for p.behindAt("localhost", strconv.Itoa(port)) {
		port++
	}
	return p.address(front{Host: "localhost", Port: strconv.Itoa(port), Path: p.back.Path})
}

// Front takes the answer to what clients connect to. A bare host is enough.
func (p *Plan) Front(answer string) error {
	if bare := strings.Trim(answer, `"'`); bare != answer && bare != "" {
		return correct(bare, "%s has quotes", answer)
	}
	if _, err := strconv.ParseUint(answer, 10, 16); err == nil {
		return correct("localhost:"+answer, "%s is only a port", answer)
	}
	full := answer
	if !strings.Contains(full, "://") {
		full = "//" + full
	}
	if p.Wildcard {
		full = strings.Replace(full, "//:", "//0.0.0.0:", 1)
	}
	u, err := url.Parse(full)
	if err != nil || u.Hostname() == "" || u.User != nil || u.RawQuery != "" || u.Fragment != "" || strings.ContainsAny(u.Hostname(), "*_ ${}") {
		return fmt.Errorf("%q is not an address; write one like %s or wss://gw.example.com/", answer, p.Usual())
	}
	f := front{Host: asked(u.Hostname()), Port: u.Port(), Path: u.EscapedPath()}
	switch u.Scheme {
	case "wss", "https":
		f.Secure = true
	case "ws", "http":
	case "":
		f.Secure = !local(f.Host) && !wildcard(f.Host)
	default:
		return fmt.Errorf("%s: use ws or wss for WebSockets, and http or https for pages", answer)
	}
	switch {
	case !wildcard(f.Host):
	case p.Wildcard && f.Secure:
		return fmt.Errorf("%s: a certificate needs a name; give the one that clients connect to, such as https://gw.example.com/", answer)
	case !p.Wildcard:
		return correct(strings.Replace(answer, u.Host, strings.TrimSuffix("localhost:"+f.Port, ":"), 1),
			"%s: clients cannot connect to %s: use this host's public name or address, or use localhost here and put 0.0.0.0, which matches any host, in the file's <accept>", answer, f.Host)
	}
	if f.Port == "" {
		f.Port = usualPort(f.Secure)
	}
	if f.Path == "" {
		f.Path = "/"
	}
	if err := conf.CheckAccept(p.address(f)); err != nil {
		return err
	}
	if p.behindAt(f.Host, f.Port) {
		return correct(p.here(8000), "%s is the backend's address: the gateway would connect to itself", answer)
	}
	if path := strings.ToLower(u.Path) + "/"; p.Firewall && strings.HasPrefix(path, tunnelPath+"/") {
		return fmt.Errorf("%s: the inner gateway connects at %s; let clients connect to another path", answer, tunnelPath)
	}
	p.front, p.certificate = f, certificate{}
	return nil
}

// asked is a host as browsers ask for it: bücher.example is xn--bcher-kva.example.
func asked(host string) string {
	if name, err := idna.Lookup.ToASCII(host); err == nil {
		host = name
	}
	return strings.ToLower(host)
}

func usualPort(secure bool) string {
	if secure {
		return "443"
	}
	return "80"
}

// local reports whether a host is this machine for everybody.
func local(host string) bool {
	ip, err := netip.ParseAddr(host)
	return host == "localhost" || err == nil && ip.IsLoopback()
}

// wildcard reports whether a host stands for all addresses of this machine.
func wildcard(host string) bool {
	ip, err := netip.ParseAddr(host)
	return err == nil && ip.IsUnspecified()
}

// Scheme is that of the accepts.
func (p *Plan) Scheme() string {
	scheme := "ws"
	if p.back.HTTP() {
		scheme = "http"
	}
	if p.front.Secure {
		scheme += "s"
	}
	return scheme
}

// Address is what clients connect to.
func (p *Plan) Address() string { return p.address(p.front) }

func (p *Plan) address(f front) string {
	q := Plan{back: p.back, front: f}
	host := f.Host
	if strings.Contains(host, ":") {
		host = "[" + host + "]"
	}
	if f.Port != usualPort(f.Secure) {
		host = net.JoinHostPort(f.Host, f.Port)
	}
	return q.Scheme() + "://" + host + f.Path
}

// Pages takes the answer to which web sites may connect, besides the one at the gateway's own
// address: origins, separated by commas or spaces.
func (p *Plan) Pages(answer string) error {
	p.Origins = nil
	for _, o := range words(answer) {
		u, err := url.Parse(o)
		if site, fits := siteOf(o); fits && site != strings.TrimSuffix(o, "/") {
			return correct(strings.Replace(answer, o, site, 1), "%q is not an origin, which has a scheme and no path", o)
		}
		if err != nil || u.Scheme != "http" && u.Scheme != "https" || u.Host == "" || u.Path != "" && u.Path != "/" || u.RawQuery != "" || u.Fragment != "" {
			return fmt.Errorf("%q is not an origin; give a scheme and a host without a path: https://www.example.com", o)
		}
		o = u.Scheme + "://" + strings.Replace(u.Host, u.Hostname(), asked(u.Hostname()), 1)
		if _, err := conf.ParseURI(o); err != nil {
			return err
		}
		if !slices.Contains(p.Origins, o) {
			p.Origins = append(p.Origins, o)
		}
	}
	return nil
}

// siteOf finds the web site in what somebody has copied from a browser, or remembers.
func siteOf(text string) (site string, ok bool) {
	if !strings.Contains(text, "://") {
		text = "https://" + text
	}
	u, err := url.Parse(text)
	if err != nil || u.Scheme != "http" && u.Scheme != "https" || u.User != nil || !strings.Contains(u.Hostname(), ".") && !local(u.Hostname()) {
		return "", false
	}
	return u.Scheme + "://" + u.Host, true
}

// Hosts takes the answer to where the gateway runs: nothing for one host, or the addresses of
// several, separated by commas or spaces.
func (p *Plan) Hosts(answer string) error {
	hosts := words(answer)
	bare := make([]string, len(hosts))
	for i, h := range hosts {
		hosts[i] = asked(h)
		bare[i] = hosts[i]
		if host, _, err := net.SplitHostPort(h); err == nil {
			bare[i] = asked(host)
		}
	}
	if !slices.Equal(bare, hosts) {
		return correct(strings.Join(bare, " "), "%s: all hosts listen on the port of %s", answer, p.Address())
	}
	switch len(hosts) {
	case 0:
		if p.Named() && !p.Firewall && p.behindAt("localhost", p.front.Port) {
			return frontError("the backend uses port %s of this machine, so the gateway would connect to itself; let clients connect to another port", p.front.Port)
		}
		p.Members = nil
		return nil
	case 1:
		return fmt.Errorf("%s: leave this empty for one host, or list all hosts of the cluster", answer)
	}
	away := slices.IndexFunc(hosts, func(h string) bool { return !local(h) })
	if wildcard(p.front.Host) || away >= 0 && local(p.front.Host) {
		return frontError("clients connect to %s, which cannot reach any other host; "+
			"use a name that resolves to all hosts, such as wss://gw.example.com/", p.front.Host)
	}
	if path, _ := url.PathUnescape(p.front.Path); !p.back.HTTP() && strings.ContainsFunc(path, func(r rune) bool { return r <= ' ' || r >= 0x7f }) {
		return frontError("clients are redirected between hosts, and %s is not valid in a redirect; use an ASCII path without spaces", path)
	}
	for i, h := range hosts {
		ip, err := netip.ParseAddr(h)
		switch {
		case err != nil && (strings.ContainsAny(h, "/:_*${}") || conf.CheckAccept("ws://"+h) != nil):
			return fmt.Errorf("%q is not a host; write names or addresses without a port, such as 10.0.0.1 10.0.0.2", h)
		case slices.Contains(hosts[:i], h):
			return fmt.Errorf("%s is listed twice; each host needs its own address", h)
		case h == p.front.Host:
			return fmt.Errorf("%s is the address for clients; it must resolve to all hosts, and each host also needs its own address", h)
		case err == nil && ip.IsUnspecified() || h == "localhost":
			return fmt.Errorf("%s is local to each host; use the address at which the other hosts reach it", h)
		case p.behindAt(h, p.front.Port):
			return frontError("%s:%s is the backend's address, so the gateway would connect to itself; let clients connect to another port", h, p.front.Port)
		case p.certificate.File != "" && p.certificate.fault(h) != nil:
			return frontError("clients are redirected to each host over wss: %w; use a certificate for all hosts, or names that it covers", p.certificate.fault(h))
		case p.front.Secure && p.certificate.File == "" && !p.ForDevelopment() && private(h):
			return fmt.Errorf("clients are redirected to each host over wss, and no CA issues a certificate for %s; use public names, such as gw1.example.com gw2.example.com", h)
		}
	}
	for i, h := range hosts {
		if strings.Contains(h, ":") {
			hosts[i] = "[" + h + "]"
		}
	}
	p.Members = hosts
	return nil
}

// words splits an answer such as "gw1, gw2 and gw3".
func words(answer string) []string {
	list := strings.FieldsFunc(answer, func(r rune) bool { return strings.ContainsRune(",;& \t", r) })
	return slices.DeleteFunc(list, func(w string) bool { return w == "and" })
}
