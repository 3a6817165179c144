package client

import (
	"cmp"
	"errors"
	"fmt"
	"net/url"
	"slices"
	"strings"

	"golang.org/x/net/idna"
)

const inBandToken = ".kl=Y"

// parseURI reads a URI to dial: ws and wss, or http and https in their place.
func parseURI(text string) (*url.URL, error) {
	u, err := url.Parse(text)
	if err != nil {
		return nil, fmt.Errorf("URI: %w", cause(err))
	}
	return normal(u)
}

// cause is err without the URI that could not be parsed, which may hold a token.
func cause(err error) error {
	if parse, ok := errors.AsType[*url.Error](err); ok {
		return parse.Err
	}
	return err
}

// normal brings a URL into the one form in which equal ones compare equal.
func normal(u *url.URL) (*url.URL, error) {
	n := *u
	switch n.Scheme {
	case "http":
		n.Scheme = "ws"
	case "https":
		n.Scheme = "wss"
	case "ws", "wss":
	default:
		return nil, fmt.Errorf("%q: scheme is not ws or wss", shown(u))
	}
	if n.Hostname() == "" || n.Opaque != "" {
		return nil, fmt.Errorf("%q: no host", shown(u))
	}
	n.Host = strings.ToLower(n.Host)
	if ascii, err := idna.Lookup.ToASCII(n.Hostname()); err == nil && ascii != n.Hostname() {
		n.Host = strings.Replace(n.Host, n.Hostname(), ascii, 1)
	}
	n.Host = strings.TrimSuffix(n.Host, ":"+defaultPort(n.Scheme))
	n.Path = cmp.Or(n.Path, "/")
	n.Fragment, n.RawFragment, n.ForceQuery = "", "", false
	return &n, nil
}

// port is the port of u, be it named or not.
func port(u *url.URL) string { return cmp.Or(u.Port(), defaultPort(u.Scheme)) }

func defaultPort(scheme string) string {
	switch scheme {
	case "wss", "https":
		return "443"
	case "socks5", "socks5h":
		return "1080"
	}
	return "80"
}

// redirected is where a redirect answered by from leads.
func redirected(from *url.URL, to string) (*url.URL, error) {
	u, err := from.Parse(to)
	if err == nil {
		u, err = normal(u)
	}
	if err != nil {
		return nil, fmt.Errorf("%w: %w", ErrRedirect, cause(err))
	}
	u.User = from.User
	if from.Scheme == "wss" && u.Scheme == "ws" {
		return nil, fmt.Errorf("%w: %s to %s", ErrDowngrade, shown(from), shown(u))
	}
	return u, nil
}

// withToken adds .kl=Y to the query once.
func withToken(u *url.URL) *url.URL {
	if slices.Contains(strings.Split(u.RawQuery, "&"), inBandToken) {
		return u
	}
	n := *u
	if n.RawQuery != "" {
		n.RawQuery += "&"
	}
	n.RawQuery += inBandToken
	return &n
}

// withoutToken removes .kl=Y from the query.
func withoutToken(u *url.URL) *url.URL {
	n := *u
	n.RawQuery = strings.Join(slices.DeleteFunc(strings.Split(n.RawQuery, "&"), func(p string) bool {
		return p == "" || p == inBandToken
	}), "&")
	return &n
}

// bare is the URI without .kl=Y and user, as a person knows it.
func bare(u *url.URL) string {
	n := withoutToken(u)
	n.User = nil
	return n.String()
}

// shown is the URI as errors name it: a query may hold a token.
func shown(u *url.URL) string {
	n := *u
	if n.User = nil; n.RawQuery != "" {
		n.RawQuery = "..."
	}
	return n.String()
}

// webURL is u as cookies know it.
func webURL(u *url.URL) *url.URL {
	n := *u
	n.Scheme = strings.Replace(u.Scheme, "ws", "http", 1)
	return &n
}
