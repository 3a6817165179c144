package check

import (
	"fmt"
	"slices"
	"strings"

	"github.com/kzfast/kzfast/conf"
)

// minEntries is the minimum number of directory entries that the search for dotfiles may read for each route.
const minEntries = 16

var (
	// likelySecrets lists the dotfiles that most often hold secrets. They are looked up by name, so they are found in a
	// directory of any size, and are reported before other dotfiles.
	likelySecrets = []string{"/.env", "/.git/config", "/.git/HEAD", "/.htpasswd"}
	// harmless lists the dotfiles that are meant to be public, or that are only placeholders in a folder.
	harmless = []string{".well-known", ".gitkeep", ".keep", ".nojekyll"}
)

// findDotfiles returns a warning for each directory service that serves a dotfile without setting kz:dotfiles
// explicitly.
func findDotfiles(cfg *conf.Config, table *routeTable) (notes []string) {
	routes := slices.DeleteFunc(slices.Clone(table.all), func(r *route) bool {
		return r.service.Directory == nil || !r.service.Directory.ServesDotfilesByDefault() || !r.isReachable()
	})
	var reported *conf.Service
	for _, r := range routes {
		if r.service == reported { // The routes of a service are adjacent.
			continue
		}
		name, ok := findDotfile(table, r, max(minEntries, maxEntries/len(routes)))
		if !ok {
			continue
		}
		reported = r.service
		notes = append(notes, fmt.Sprintf("%s: service %q: %s is served, because dotfiles are hidden only with kz:defaults 1.4 or later; "+
			"set <kz:dotfiles> to hide, or to serve if you mean it", r.service.Pos, r.service.Name, r.url(name, false)))
		if len(notes) > maxNotes {
			return truncate(cfg, notes)
		}
	}
	return notes
}

// findDotfile returns the name of a dotfile that clients can fetch through r. It reads at most limit directory entries.
func findDotfile(table *routeTable, r *route, limit int) (name string, ok bool) {
	d := r.service.Directory
	fits := func(name string) bool { return hasPrivateSegment(name) && table.takes(r, name, false) }
	for _, name := range likelySecrets {
		if fits(name) && isServedFile(d, name) {
			return name, true
		}
	}
	return findFile(d, "", limit, fits)
}

func hasPrivateSegment(name string) bool {
	for segment := range strings.SplitSeq(name, "/") {
		// Kubernetes keeps the files of a volume in folders such as ..data.
		if strings.HasPrefix(segment, ".") && !strings.HasPrefix(segment, "..") && !slices.Contains(harmless, segment) {
			return true
		}
	}
	return false
}
