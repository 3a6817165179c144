package setup

import (
	"cmp"
	"errors"
	"fmt"
	"net/url"
	"slices"
	"strings"

	"github.com/kzfast/kzfast/conf"
)

// Pages sets the web origins that may connect besides the gateway's own, from a list separated by commas or spaces.
func (p *Plan) Pages(answer string) error {
	p.Origins = nil
	for _, o := range words(answer) {
		u, err := url.Parse(o)
		if site, fits := originOf(o); fits && site != strings.TrimSuffix(o, "/") {
			return correct(strings.Replace(answer, o, site, 1), "%q is not an origin, which has a scheme and no path", o)
		}
		if err != nil || u.Scheme != "http" && u.Scheme != "https" || u.Host == "" || u.Path != "" && u.Path != "/" || u.RawQuery != "" || u.Fragment != "" {
			return fmt.Errorf("%q is not an origin; give a scheme and a host without a path: https://www.example.com", o)
		}
		o = u.Scheme + "://" + strings.Replace(u.Host, u.Hostname(), asciiHost(u.Hostname()), 1)
		if _, err := conf.ParsePattern(o); err != nil {
			return err
		}
		if !slices.Contains(p.Origins, o) {
			p.Origins = append(p.Origins, o)
		}
	}
	return nil
}

// SetPageMethods sets the methods that the allowed origins may use; an empty list allows all. It must be called after
// Pages.
func (p *Plan) SetPageMethods(list string) error {
	if list != "" && (len(p.Origins) == 0 || !slices.ContainsFunc(p.Services(), (*Plan).servesRequests)) {
		return errors.New("it limits the HTTP requests of other origins; add --pages, and --files or an http:// backend")
	}
	return setOption(&p.pageMethods, "allow-methods", strings.ToUpper(strings.Join(words(list), ",")))
}

func (p *Plan) servesRequests() bool { return p.back.HTTP() || p.back.Directory != "" }

// PageMethods returns the value of allow-methods.
func (p *Plan) PageMethods() string { return cmp.Or(p.pageMethods, "*") }

// originOf extracts the web origin from a URL or a bare host name, to suggest a correction.
func originOf(text string) (site string, ok bool) {
	if !strings.Contains(text, "://") {
		text = "https://" + text
	}
	u, err := url.Parse(text)
	if err != nil || u.Scheme != "http" && u.Scheme != "https" || u.User != nil || !strings.Contains(u.Hostname(), ".") && !isLocal(u.Hostname()) {
		return "", false
	}
	return u.Scheme + "://" + u.Host, true
}
