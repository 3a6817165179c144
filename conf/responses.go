package conf

import (
	"slices"
	"strconv"
	"strings"
)

// Responses is what a service, or service-defaults, changes in the responses to clients.
type Responses struct {
	Headers    HeaderChanges
	ErrorPages []ErrorPage // each status at most once
}

// An ErrorPage replaces the gateway's own page for a status.
type ErrorPage struct {
	Status  int
	Content *Content // nil: the built-in page
}

const errorPage = "kz:error.page"

// pageStatuses are the statuses that can have an [ErrorPage].
var pageStatuses = []int{502, 503, 504}

// responseRows are in the properties of every type that speaks HTTP, and in those of service-defaults.
var responseRows = []Entry{
	row("kz:response.header.set", Name, "", "[Header for each response](responses.md#response-headers), as `Name: value`. It replaces the backend's").times(0, Many).on(httpAccepts),
	row("kz:response.header.remove", Name, "", "Headers to remove from responses, separated by commas").times(0, Many).on(httpAccepts),
	row("kz:error.page", Name, "", "[Page](responses.md#error-pages) for the gateway's own 502, 503 and 504: a file, or `none` for the built-in page. Statuses before it limit it to those, as in `502 504 down.html`").times(0, Many).on(httpAccepts),
}

var defaultPropertiesBlock = blockOf("service-defaults properties", responseRows...).inAnyOrder()

// resolveResponses reads the [responseRows] of a service or of service-defaults. n may be nil.
func (l *loader) resolveResponses(n *node) Responses {
	return Responses{Headers: l.headerChanges(n, responseSet, responseRemove, nil), ErrorPages: l.errorPages(n)}
}

// resolveServiceResponses is resolveResponses for a service whose properties have been read.
func (l *loader) resolveServiceResponses(n *node, s *Service) {
	if s.Proxy != nil || s.HTTPProxy != nil || s.Directory != nil { // which have their headers in their properties
		s.Responses.ErrorPages = l.errorPages(n)
	} else {
		s.Responses = l.resolveResponses(n)
	}
}

// errorPages reads kz:error.page. An element that names a status wins over one that names none.
func (l *loader) errorPages(n *node) (pages []ErrorPage) {
	const anyStatus = 0
	byStatus := make(map[int]*Content)
	for _, c := range n.one("properties").all(errorPage) {
		if c.bad {
			continue
		}
		statuses, file := cutStatuses(c.text)
		if file == "" || slices.ContainsFunc(statuses, func(status int) bool { return !slices.Contains(pageStatuses, status) }) {
			l.errorf(c.pos, "KZ-16", "%s: <%s> %q must name a file, after any of the statuses 502, 503 and 504; write, for example, 502 504 down.html", l.service(n), errorPage, shown(c.text))
			continue
		}
		var content *Content
		if file != none {
			l.warnOfKeywordAsName(c, file, none)
			content = l.readContent(n, c, file)
		}
		if len(statuses) == 0 {
			statuses = []int{anyStatus}
		}
		for _, status := range statuses {
			if _, taken := byStatus[status]; taken {
				l.errorf(c.pos, "KZ-16", "%s: <%s> gives a status a second page; name each status once", l.service(n), errorPage)
				break
			}
			byStatus[status] = content
		}
	}
	for _, status := range pageStatuses {
		content, ok := byStatus[status]
		if !ok {
			content, ok = byStatus[anyStatus]
		}
		if ok {
			pages = append(pages, ErrorPage{status, content})
		}
	}
	return pages
}

// cutStatuses splits the numbers off the front of text. White space, a comma or a colon ends each.
func cutStatuses(text string) (statuses []int, rest string) {
	const separators = " \t\n,:"
	for {
		end := strings.IndexAny(text+" ", separators)
		status, err := strconv.Atoi(text[:end])
		if err != nil {
			return statuses, text
		}
		statuses, text = append(statuses, status), strings.TrimLeft(text[end:], separators)
	}
}

// ResponseHeaders returns the changes that s makes in the responses of its backends or its files, and those that apply
// to the gateway's errors as well. The latter are the headers that service-defaults names, as s overrides them.
func (c *Config) ResponseHeaders(s *Service) (regular, always HeaderChanges) {
	own, defaults := s.Responses.Headers, c.Responses.Headers
	switch {
	case s.Proxy != nil:
		own = s.Proxy.Headers.Response
	case s.HTTPProxy != nil:
		own = s.HTTPProxy.Headers.Response
	case s.Directory != nil:
		own = s.Directory.Response
	}
	inherited := defaults.Only(func(name string) bool { return !own.Mentions(name) })
	regular = HeaderChanges{Set: slices.Concat(inherited.Set, own.Set), Remove: slices.Concat(inherited.Remove, own.Remove)}
	if s.Balancer != nil { // all of whose responses are the gateway's
		return regular, regular
	}
	return regular, regular.Only(defaults.Mentions)
}

// Only returns the changes to the headers for which keep reports true.
func (c HeaderChanges) Only(keep func(name string) bool) HeaderChanges {
	return HeaderChanges{
		Set:    slices.DeleteFunc(slices.Clone(c.Set), func(h Header) bool { return !keep(h.Name) }),
		Remove: slices.DeleteFunc(slices.Clone(c.Remove), func(name string) bool { return !keep(name) }),
	}
}

// Mentions reports whether c sets or removes a header.
func (c HeaderChanges) Mentions(name string) bool {
	folded := foldHeader(name)
	return slices.ContainsFunc(c.Set, func(h Header) bool { return foldHeader(h.Name) == folded }) ||
		slices.ContainsFunc(c.Remove, func(removed string) bool { return foldHeader(removed) == folded })
}
