package conf

import (
	"maps"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"time"

	"golang.org/x/net/http/httpguts"
)

// DirectoryProperties of type directory.
type DirectoryProperties struct {
	Directory     string     // absolute path
	WelcomeFile   string     `conf:"welcome-file"` // "" none
	ErrorPages    string     // absolute path of <status>.html files
	Indexes       bool       `conf:"options"`
	Locations     []Location // document order; the implicit one of old namespaces last
	Range         bool       `conf:"kz:range"`
	FollowLinks   bool       `conf:"kz:symbolic-links"`
	ServeDotfiles bool       `conf:"kz:dotfiles"`
}

var directoryType = &serviceType{
	name: "directory", called: "directory service", needs: "accept properties", takes: "balance mime-mapping" + usual,
	accepts: httpSchemes,
	properties: blockOf("directory properties",
		row("directory", Text, "", "Directory to serve, relative to the web root (empty for the root itself), or an absolute `file:` URI. Popular files of up to 1 MiB are cached, within 64 MiB or a sixteenth of the memory limit. Changes on disk show immediately").times(1, 1).breaking("S-10", ""),
		row("welcome-file", Name, "", "Index file of a directory").breaking("S-10", ""),
		row("error-pages-directory", Name, "", "Directory with `STATUS.html` error pages, relative to the parent of the web root"),
		oneOf("options", "", "`indexes` lists directories that have no index file", means("indexes", true)),
		holder("location", locationBlock, "`Cache-Control` by path pattern. The most specific pattern wins").times(0, Many),
		oneOf("kz:range", "off", "Support `Range` requests", means("on", true), means("off", false)),
		oneOf("kz:symbolic-links", "restricted", "Symbolic links that lead out of the directory: 404 (`restricted`), or followed", means("restricted", false), means("follow", true)),
		oneOf("kz:dotfiles", "serve", "Files whose name starts with a dot", means("serve", true), means("hide", false)),
	).fills(DirectoryProperties{}),
	check: (*loader).checkDirectory,
}

var locationBlock = blockOf("location",
	row("patterns", Name, "", "Glob patterns, separated by spaces").times(1, 1),
	row("cache-control", CacheControl, "", "Directives. Ages may have units up to years, and `m+` counts from the modification time").times(1, 1),
)

var mimeBlock = blockOf("mime-mapping",
	row("extension", Name, "", "File extension").times(1, 1),
	row("mime-type", Name, "", "Content type").times(1, 1),
)

// builtinMIME is KAAZING Gateway's table (§8), and what a page of today needs.
var builtinMIME = map[string]string{
	"html": "text/html", "htm": "text/html", "aspx": "text/html",
	"js": "text/javascript", "mjs": "text/javascript",
	"css": "text/css",
	"png": "image/png", "gif": "image/gif",
	"jpg": "image/jpeg", "jpeg": "image/jpeg",
	"svg":      "image/svg+xml",
	"swf":      "application/x-shockwave-flash",
	"xap":      "application/x-silverlight-app",
	"htc":      "text/x-component",
	"jar":      "application/java-archive",
	"jnlp":     "application/x-java-jnlp-file",
	"apk":      "application/vnd.android.package-archive",
	"manifest": "text/cache-manifest", "appcache": "text/cache-manifest",
	"vtt":   "text/vtt",
	"txt":   "text/plain",
	"json":  "application/json",
	"wasm":  "application/wasm",
	"woff2": "font/woff2",
}

// resolveMIME layers built-in, service-defaults and service mappings.
func (l *loader) resolveMIME(n *node, s *Service) {
	s.MIME = maps.Clone(builtinMIME)
	for _, holder := range []*node{l.defaults, n} {
		for _, m := range holder.all("mime-mapping") {
			ext, ok1 := m.value("extension")
			typ, ok2 := m.value("mime-type")
			if ok1 && ok2 {
				s.MIME[strings.TrimPrefix(strings.ToLower(ext), ".")] = typ
			}
		}
	}
}

// A Location gives files that match a pattern their Cache-Control header.
type Location struct {
	Patterns     []string // blank-separated globs with ** and *
	CacheControl []CacheDirective
	Text         string // cache-control as written, blanks removed
}

// A CacheDirective is one item of cache-control: a bare name, or name=seconds.
type CacheDirective struct {
	Name     string
	Value    time.Duration // valid when HasValue
	HasValue bool
	Modified bool // m+N: counts from the file's modification time
}

func (l *loader) checkDirectory(n *node, s *Service, p settings) {
	d := s.Directory
	d.ErrorPages = filepath.Dir(l.cfg.WebDir)
	if p.has("directory") {
		d.Directory = l.webPath(n, p.nodes["directory"], l.cfg.WebDir)
	}
	if p.has("error-pages-directory") {
		d.ErrorPages = l.webPath(n, p.nodes["error-pages-directory"], d.ErrorPages)
	}
	if strings.ContainsAny(d.WelcomeFile, "/\\:;") || d.WelcomeFile == ".." {
		l.errorf(p.pos("welcome-file"), "S-10", "%s: <welcome-file> %q is not a file name; write the name without a directory, such as index.html", l.service(n), shown(d.WelcomeFile))
	}
	if l.ns.implicitLocation() { // first, so that a location with the same pattern counts more
		d.Locations = append(d.Locations, Location{[]string{"**/*"}, []CacheDirective{{Name: "max-age", HasValue: true}}, "max-age=0"})
	}
	for _, c := range n.one("properties").all("location") {
		loc := settingsOf(locationBlock, c)
		if !loc.has("patterns") || !loc.has("cache-control") {
			continue
		}
		control := loc.text("cache-control")
		directives, _ := parseCacheControl(control)
		d.Locations = append(d.Locations, Location{strings.Fields(loc.text("patterns")), directives, strings.Join(strings.Fields(control), "")})
	}
	l.resolveMIME(n, s)
}

// webPath resolves a directory against base, even with a leading slash; only a
// file: URI is absolute.
func (l *loader) webPath(n, c *node, base string) string {
	text := filepath.FromSlash(c.text)
	u, err := url.Parse(c.text)
	switch {
	case err == nil && u.Scheme == "file" && u.Path != "" && (u.Host == "" || u.Host == "localhost"):
		return filepath.Clean(filepath.FromSlash(u.Path))
	case strings.Contains(c.text, "://") || err == nil && u.Scheme == "file":
		l.errorf(c.pos, "S-10", "%s: <%s> %q is not a file path; write a path below the web root, or file:///absolute/path", l.service(n), c.name, shown(c.text))
		return ""
	case escapes(text):
		l.errorf(c.pos, "S-10", "%s: <%s> %q leaves %s; write a path below it, or file:///absolute/path", l.service(n), c.name, shown(c.text), base)
		return ""
	}
	return filepath.Join(base, text)
}

// escapes reports whether a relative path climbs above its start.
func escapes(path string) bool {
	rel := strings.TrimLeft(path, string(os.PathSeparator))
	return rel != "" && !filepath.IsLocal(rel)
}

// parseCacheControl reads no-store or max-age=m+1 year,public.
func parseCacheControl(s string) ([]CacheDirective, bool) {
	var out []CacheDirective
	for _, item := range strings.Split(s, ",") {
		name, value, hasValue := strings.Cut(strings.TrimSpace(item), "=")
		name = strings.TrimSpace(name)
		if !httpguts.ValidHeaderFieldName(name) {
			return nil, false
		}
		d := CacheDirective{Name: name, HasValue: hasValue}
		if hasValue {
			value = strings.TrimSpace(value)
			value, d.Modified = strings.CutPrefix(value, "m+")
			number, unit := cutNumber(strings.TrimSpace(value))
			unit = strings.ToLower(unit)
			u, ok := intervalUnits[unit]
			if !ok {
				u, ok = longUnits[unit]
			}
			if !ok {
				return nil, false
			}
			if d.Value, ok = scale(number, u); !ok {
				return nil, false
			}
		}
		out = append(out, d)
	}
	return out, true
}
