package admin

import (
	"net/netip"
	"net/url"
	"regexp"
	"strings"

	"github.com/kzfast/kzfast/internal/admin/api"
	"github.com/kzfast/kzfast/internal/util/unixsock"
)

var connectPath = regexp.MustCompile(`^service\b.*/connect( \d+)?$`)

// isRemoteBackend reports whether s names a backend that other members could use as well.
func isRemoteBackend(s api.Setting) bool {
	if !s.PerHost || !connectPath.MatchString(s.Path) || unixsock.InURI(s.Value) {
		return false
	}
	u, err := url.Parse(s.Value)
	if err != nil { // a hidden secret can make the URL unparsable
		return true
	}
	addr, _ := netip.ParseAddr(u.Hostname())
	return !addr.IsLoopback() && !strings.EqualFold(u.Hostname(), "localhost")
}

// backendDifferences lists the connect URIs that differ between members and name a remote backend on at least one of
// them.
func backendDifferences(all []api.Configuration) []api.Difference {
	remote := make(map[string]bool)
	for _, c := range all {
		for _, s := range c.Settings {
			if isRemoteBackend(s) {
				remote[s.Path] = true
			}
		}
	}
	return differ(all, func(s api.Setting) bool { return remote[s.Path] })
}
