package setup

import (
	"cmp"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"golang.org/x/net/idna"

	"github.com/kzfast/kzfast/conf"
)

// A front is the address that clients connect to.
type front struct {
	Secure           bool
	Host, Port, Path string
}

// A FrontError reports a conflict between an answer and the clients' address. The user may change either.
type FrontError struct{ error }

func frontError(format string, args ...any) error { return &FrontError{fmt.Errorf(format, args...)} }

// Usual returns the default address for clients to connect to.
func (p *Plan) Usual() string { return p.here(8000) }

// here returns a localhost address at port, or at the next higher port that no backend uses.
func (p *Plan) here(port int) string {
	for p.behindAt("localhost", strconv.Itoa(port)) {
		port++
	}
	return p.address(front{Host: "localhost", Port: strconv.Itoa(port), Path: p.back.Path})
}

// Front sets the addresses that clients connect to, from a comma-separated list. A bare host is enough.
func (p *Plan) Front(answer string) error {
	list := splitFronts(answer)
	var fronts []front
	for i, text := range list {
		f, err := p.parseFront(text)
		if c, ok := errors.AsType[*Correction](err); ok {
			list[i] = c.Answer
			c.Answer = strings.Join(list, ",")
		}
		if err != nil {
			return err
		}
		fronts = append(fronts, f)
	}
	return p.setFronts(fronts)
}

// splitFronts splits a comma-separated list of client addresses, and returns at least one item. A comma within a URL
// path is a separator only if a space or a scheme follows.
func splitFronts(answer string) (list []string) {
	inPath := false
	for item := range strings.SplitSeq(answer, ",") {
		_, rest, hasScheme := strings.Cut(item, "://")
		switch {
		case inPath && !hasScheme && !strings.HasPrefix(item, " "):
			list[len(list)-1] += "," + item
		case strings.TrimSpace(item) != "":
			list, inPath = append(list, strings.TrimSpace(item)), strings.Contains(cmp.Or(rest, item), "/")
		}
	}
	if len(list) == 0 {
		return []string{answer}
	}
	return list
}

// at returns the same address with another host.
func (f front) at(host string) front {
	f.Host = host
	return f
}

// frontHosts returns the host names of the current client address, the main one first.
func (p *Plan) frontHosts() []string { return append([]string{p.front.Host}, p.aliases...) }

func (p *Plan) parseFront(answer string) (f front, err error) {
	if bare := strings.Trim(answer, `"'`); bare != answer && bare != "" {
		return f, correct(bare, "%s has quotes", answer)
	}
	if _, err := strconv.ParseUint(answer, 10, 16); err == nil {
		return f, correct("localhost:"+answer, "%s is only a port", answer)
	}
	if err := conf.Unsupported(answer); err != nil {
		return front{}, err
	}
	full := answer
	if !strings.Contains(full, "://") {
		full = "//" + full
	}
	anyHost := p.Wildcard || strings.Contains(full, "//:")
	if anyHost {
		full = strings.Replace(full, "//:", "//0.0.0.0:", 1)
	}
	u, err := url.Parse(full)
	if err != nil || u.Hostname() == "" || u.User != nil || u.RawQuery != "" || u.Fragment != "" || strings.ContainsAny(strings.TrimPrefix(u.Hostname(), anySubdomain), "*_ ${}") {
		return f, fmt.Errorf("%q is not an address; write one like %s or wss://gw.example.com/", answer, p.Usual())
	}
	f = front{Host: asciiHost(u.Hostname()), Port: u.Port(), Path: u.EscapedPath()}
	switch u.Scheme {
	case "wss", "https":
		f.Secure = true
	case "ws", "http":
	case "":
		f.Secure = !isLocal(f.Host) && !wildcard(f.Host)
	default:
		return f, fmt.Errorf("%s: use ws or wss for WebSockets, and http or https for pages", answer)
	}
	switch {
	case !wildcard(f.Host):
	case f.Secure:
		return f, fmt.Errorf("%s: a certificate needs a name; give the one that clients connect to, such as https://gw.example.com/", answer)
	case !anyHost:
		return f, correct(strings.Replace(answer, u.Host, ":"+cmp.Or(f.Port, usualPort(false)), 1),
			"%s: clients cannot connect to %s: use this host's public name or address, or leave the host out to accept any", answer, f.Host)
	}
	if f.Port == "" {
		f.Port = usualPort(f.Secure)
	}
	if f.Path == "" || p.back.HTTP() && !p.back.IsLogin && !strings.HasSuffix(f.Path, "/") { // Relative links in pages need the trailing slash.
		f.Path += "/"
	}
	if err := conf.CheckAccept(p.address(f)); err != nil {
		return f, err
	}
	if p.behindAt(f.Host, f.Port) {
		return f, correct(p.here(8000), "%s is the backend's address: the gateway would connect to itself", answer)
	}
	if p.coversLogin(f) {
		return f, fmt.Errorf("%s puts a backend at the path of the login pages; choose another path here or in --forward-auth-path", answer)
	}
	if p.Firewall && isPattern(f.Host) {
		return f, fmt.Errorf("%s: the inner gateway connects to this host, so it cannot be a wildcard; give one name, and add the wildcard to the outer gateway's file", answer)
	}
	if path := strings.ToLower(u.Path) + "/"; p.Firewall && strings.HasPrefix(path, tunnelPath+"/") {
		return f, fmt.Errorf("%s: the inner gateway connects at %s; let clients connect to another path", answer, tunnelPath)
	}
	return f, nil
}

// asciiHost returns host as browsers send it, in lowercase and Punycode: bücher.example is xn--bcher-kva.example.
func asciiHost(host string) string {
	if domain, ok := strings.CutPrefix(host, anySubdomain); ok {
		return anySubdomain + asciiHost(domain)
	}
	if name, err := idna.Lookup.ToASCII(host); err == nil {
		host = name
	}
	return strings.ToLower(host)
}

// anySubdomain is the prefix of a wildcard host, as in *.example.com.
const anySubdomain = "*."

// isPattern reports whether host is a wildcard such as *.example.com.
func isPattern(host string) bool { return strings.HasPrefix(host, anySubdomain) }

// sampleHost returns host, or a name that it matches if it is a wildcard.
func sampleHost(host string) string { return strings.Replace(host, "*", "any", 1) }

// SampleAddress is [Plan.Address] with a host that a client can connect to.
func (p *Plan) SampleAddress() string { return p.address(p.front.at(sampleHost(p.front.Host))) }

func usualPort(secure bool) string {
	if secure {
		return "443"
	}
	return "80"
}

// isLocal reports whether host is localhost or a loopback address.
func isLocal(host string) bool {
	ip, err := netip.ParseAddr(host)
	return host == "localhost" || err == nil && ip.IsLoopback()
}

// wildcard reports whether a host stands for all addresses of this machine.
func wildcard(host string) bool {
	ip, err := netip.ParseAddr(host)
	return err == nil && ip.IsUnspecified()
}

// Scheme returns the scheme of the accept URIs.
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

// Address returns the URI that clients connect to.
func (p *Plan) Address() string { return p.address(p.front) }

// Addresses returns the URI that clients connect to for each host name.
func (p *Plan) Addresses() (list []string) {
	for _, host := range p.frontHosts() {
		list = append(list, p.address(p.front.at(host)))
	}
	return list
}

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

// words splits an answer such as "gw1, gw2 and gw3".
func words(answer string) []string {
	list := strings.FieldsFunc(answer, func(r rune) bool { return strings.ContainsRune(",;& \t", r) })
	return slices.DeleteFunc(list, func(w string) bool { return w == "and" })
}
