package accessmodel

import (
	"cmp"
	"fmt"
	"net/http"
	"regexp"
	"slices"
	"strings"
)

// privileged begins the origin of KAAZING's Java client, which counts as a service's own.
const privileged = "privileged://"

// passesOriginRules applies origins.md and protocol.md §1.8. A request that names several pages comes from a program, which
// may claim any origin, so one admitted page is enough.
func (d delivery) passesOriginRules(a *Accept) bool {
	return slices.ContainsFunc(d.pages(a), func(page string) bool { return d.admitsPage(page, a) })
}

func (d delivery) admitsPage(page string, a *Accept) bool {
	// Without any rule, a directory refuses foreign pages only what it serves itself. So does /live/ beside a forwarder at /live.
	isBystander := a != d.forwarder && (a.Kind == Directory && a.MaxBody == 0 || a.Host == d.forwarder.Host && a.stem() == d.forwarder.stem()) &&
		a.Role+a.LoginRole+a.Allow+a.Deny == ""
	isOpen := a.AllowOrigin == "" && (a.IsHTTPProxy() || a.Kind == Forbidden || isBystander)
	return isOpen || page == "" || d.isOwnPage(page, a) || d.passesConstraint(page, a)
}

// pages returns the origins that a may take the request to come from; "" is none.
func (d delivery) pages(a *Accept) (pages []string) {
	for _, origin := range orNone(d.Request.Header.Values("Origin")) {
		// No bridge or plug-in sends an upgrade for a page.
		if a.ConventionsOff || d.forwarder.ConventionsOff || d.arrival.isHandshake() && !d.isTranslated() {
			pages = append(pages, origin)
		}
		if !a.ConventionsOff || !d.forwarder.ConventionsOff {
			pages = append(pages, d.pagesBehind(origin, a)...)
		}
	}
	return pages
}

// HasDoubtfulMethod reports whether a request has arrived with an emulated method that rests on a privileged origin, or that
// a rebinding page could have sent.
func (o *Observation) HasDoubtfulMethod() bool {
	r := o.Request
	for i := range o.Arrivals {
		if d := o.deliveryOf(&o.Arrivals[i]); d.forwarder != nil && !d.isTranslated() && d.arrival.Method != r.Method {
			return strings.HasPrefix(r.Header.first("X-Origin"), privileged) || d.mayBeRebound(d.forwarder) && !r.Header.has("Origin") && isRead(r.Method)
		}
	}
	return false
}

// orNone has "" stand for a missing header.
func orNone(values []string) []string {
	if len(values) == 0 {
		return []string{""}
	}
	return values
}

// originParameter matches a query with .ko.
var originParameter = regexp.MustCompile(`(^\?|&)\.ko=`)

// pagesBehind returns the pages for which a request with that Origin may speak.
func (d delivery) pagesBehind(origin string, a *Accept) []string {
	r := d.Request
	isWrite := !isRead(d.arrival.Method)
	// A page can add any header to a request for its own host, and can send that without its origin.
	if isWrite && d.mayBeRebound(a) && (origin == "null" || origin == "" && isRead(r.Method)) {
		return []string{"http://" + r.host()}
	}
	if name, ok := strings.CutPrefix(origin, "http://"); ok && d.mayBeRebound(a) && HostName(name) == HostName(r.host()) {
		return []string{origin} // it may be a foreign page, and so speaks only for itself
	}
	isOwn := origin == "" || d.isOwnPage(origin, a)
	pages := r.Header.Values("X-Origin")
	switch {
	case len(pages) > 0 && (isOwn || origin == "null"):
	case isOwn && originParameter.MatchString(queryOf(r.Target)):
		pages = parameters(r.Target, ".ko")
	default:
		return []string{origin}
	}
	for i, page := range pages {
		if isWrite && d.arrival.Method != r.Method && strings.HasPrefix(page, privileged) {
			pages[i] = "null"
		}
	}
	return pages
}

// parameters returns the decoded values of a parameter. KAAZING's clients also put them into the path, behind an ampersand.
func parameters(target, name string) (values []string) {
	for _, pair := range strings.FieldsFunc(target, func(c rune) bool { return c == '?' || c == '&' }) {
		if value, ok := strings.CutPrefix(unescape(pair), name+"="); ok {
			values = append(values, value)
		}
	}
	return values
}

// mayBeRebound reports whether the request's host may be a name that a foreign site has pointed at the gateway.
func (d delivery) mayBeRebound(a *Accept) bool {
	name := HostName(d.Request.host())
	return a.Host == AnyHost && strings.Contains(name, ".") && !endsInNumber(name)
}

// endsInNumber reports whether browsers would take name for an address.
func endsInNumber(name string) bool {
	name = strings.TrimRight(name, ".")
	return strings.Trim(name[strings.LastIndexByte(name, '.')+1:], "0123456789") == ""
}

func (d delivery) isOwnPage(page string, a *Accept) bool {
	authority, isHTTP := strings.CutPrefix(page, "http://")
	if !isHTTP {
		return strings.HasPrefix(page, privileged)
	}
	isSameName := func(host string) bool { // no browser can request a name that ends in two dots, so no page gains by one
		return strings.TrimRight(HostName(host), ".") == strings.TrimRight(HostName(authority), ".")
	}
	if slices.ContainsFunc(a.hosts(), func(host string) bool {
		return isSameName(host) && strings.HasSuffix(authority, fmt.Sprint(d.Config.Port))
	}) {
		return true
	}
	if a.HasWildcardBalancer && strings.HasSuffix(authority, fmt.Sprint(wildcardHost[1:], ":", d.Config.Port)) {
		return true
	}
	isPlainRead := isRead(d.arrival.Method) && !d.arrival.isHandshake()
	if isSameName(d.Request.host()) || isSameName(d.Request.Host) {
		return isPlainRead || !d.mayBeRebound(a)
	}
	return isPlainRead && d.Config.BehindProxy && slices.ContainsFunc(hostsOf(d.Request.Header), func(f Field) bool { return isSameName(f.Value) })
}

// passesConstraint lets the preflight of an allowed page through, since the backend has a say in it.
func (d delivery) passesConstraint(page string, a *Accept) bool {
	method := d.arrival.Method
	isPreflight := method == http.MethodOptions && d.Request.Header.has("Access-Control-Request-Method")
	return (a.AllowOrigin == "*" || a.AllowOrigin == page) &&
		(isPreflight || slices.Contains(strings.Split(cmp.Or(a.AllowMethods, "GET,POST"), ","), method))
}
