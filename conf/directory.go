package conf

import (
	"errors"
	"fmt"
	"io/fs"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"golang.org/x/net/http/httpguts"
)

// DirectoryProperties of type directory.
type DirectoryProperties struct {
	Directory      string     // absolute path
	WelcomeFile    string     `conf:"welcome-file"` // "" none
	ErrorPages     string     // absolute path of <status>.html files
	Indexes        bool       `conf:"options"`
	Locations      []Location // document order; the implicit one of old namespaces last
	Range          bool       `conf:"kz:range"`
	RevalidateHTML bool       `conf:"kz:revalidate"`
	FollowLinks    bool       `conf:"kz:symbolic-links"`
	ServeDotfiles  bool       `conf:"kz:dotfiles"`
	Fallback       string     `conf:"kz:fallback"` // slash-separated, relative to Directory; "" none
	BesideFile     bool       `conf:"kz:dot.paths"`
	Response       HeaderChanges
}

var directoryType = &serviceType{
	name: "directory", called: "directory service", needs: "accept properties", takes: "balance mime-mapping" + usual,
	accepts: httpSchemes,
	properties: blockOf("directory properties",
		row("directory", Text, "", "Directory to serve, relative to the web root (empty for the root itself), or an absolute `file:` URI. Popular files of up to 1 MiB are cached, within 64 MiB or a sixteenth of the memory limit. Changes on disk show immediately").times(1, 1).breaking("S-10", ""),
		row("welcome-file", Name, "index.html", "Index file of a directory, or `none`").breaking("S-10", "").reading(nameOrNone).inKaazingFiles(none),
		row("error-pages-directory", Name, "", "Directory with `STATUS.html` error pages, relative to the parent of the web root"),
		oneOf("kz:dot.paths", "configuration", "`configuration` makes a path such as `./dist` or `../dist` in `directory` and `error-pages-directory` relative to the configuration's directory. A bare `.` remains the web root",
			means("web-root", false), means("configuration", true)).inKaazingFiles("web-root"),
		oneOf("options", "", "`indexes` lists directories that have no index file", means("indexes", true)),
		holder("location", locationBlock, "`Cache-Control` by path pattern. The most specific pattern wins").times(0, Many),
		oneOf("kz:range", "on", "Support `Range` requests", means("on", true), means("off", false)),
		oneOf("kz:revalidate", "html", "`html` sends `Cache-Control: no-cache` with HTML files that no `location` matches, so that browsers notice a deploy",
			means("none", false), means("html", true)),
		oneOf("kz:symbolic-links", "restricted", "Symbolic links that lead out of the directory: 404 (`restricted`), or followed", means("restricted", false), means("follow", true)),
		oneOf("kz:dotfiles", "hide", "Files whose name starts with a dot. `.well-known` at the top is always served", means("serve", true), means("hide", false)),
		row("kz:fallback", Name, "", "File for paths that do not exist, such as `index.html`, with status 200 and by default `Cache-Control: no-cache`. Dotfiles, `/.well-known/` and assets still get 404. An asset is what a browser loads into a page (`Sec-Fetch-Dest`), or else a name with a known extension other than HTML's, unless `Accept` begins with `text/html`").unset("none"),
		row("kz:validators", Name, "", "Comparison of dates in conditional requests").as(Ignored, "If-Modified-Since must always equal the date of the file"),
	).with(responseRows...).fills(DirectoryProperties{}),
	check: (*loader).checkDirectory,
}

var locationBlock = blockOf("location",
	row("patterns", Name, "", "Glob patterns, separated by spaces. `**/*.js` matches in all folders, `*.js` only at the top").times(1, 1),
	row("cache-control", CacheControl, "", "Directives. Ages may have units up to years, and `m+` counts from the modification time").times(1, 1),
)

var mimeBlock = blockOf("mime-mapping",
	row("extension", Name, "", "File extension").times(1, 1),
	row("mime-type", Name, "", "Content type").times(1, 1),
)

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
		d.Directory = l.webPath(n, p.node("directory"), l.cfg.WebDir, d.BesideFile)
		if written := p.text("directory"); d.Directory != l.cfg.WebDir && !holdsCommandCenter(n) {
			l.cfg.rootedDirs = append(l.cfg.rootedDirs, writtenPath{s, written, p.pos("directory")})
		}
	}
	l.checkFallback(n, s, p)
	d.Response = l.headerChanges(n, responseSet, responseRemove, nil)
	if p.has("error-pages-directory") {
		d.ErrorPages = l.webPath(n, p.node("error-pages-directory"), d.ErrorPages, d.BesideFile)
	}
	if strings.ContainsAny(d.WelcomeFile, "/\\:;") || d.WelcomeFile == ".." {
		l.errorf(p.pos("welcome-file"), "S-10", "%s: <welcome-file> %q is not a file name; write the name without a directory, such as index.html, or serve a single file with an http.response and <kz:body.file>", l.service(n), shown(d.WelcomeFile))
	}
	if l.ns.implicitLocation() { // first, so that a location with the same pattern counts more
		d.Locations = append(d.Locations, Location{[]string{"**/*"}, []CacheDirective{{Name: "max-age", HasValue: true}}, "max-age=0"})
	}
	for _, c := range n.one("properties").all("location") {
		loc := settingsOf(locationBlock, c)
		if !loc.has("patterns") || !loc.has("cache-control") {
			continue
		}
		l.checkPatterns(n, loc)
		control := loc.text("cache-control")
		directives, _ := parseCacheControl(control)
		d.Locations = append(d.Locations, Location{strings.Fields(loc.text("patterns")), directives, strings.Join(strings.Fields(control), "")})
	}
	l.resolveMIME(n, s)
}

// checkPatterns refuses a pattern of slashes alone. The Command Center does not read its patterns, and starts with one.
func (l *loader) checkPatterns(n *node, loc settings) {
	severity := Error
	if holdsCommandCenter(n) {
		severity = Warning
	}
	for pattern := range strings.FieldsSeq(loc.text("patterns")) {
		if strings.Trim(pattern, "/") == "" {
			l.add(loc.pos("patterns"), "S-10", severity, "%s: the pattern %s names no file; write **/* for all files, or index.html", l.service(n), shown(pattern))
		}
	}
}

// A writtenPath is a path in the properties of a directory service, which CheckDirectories looks for on disk.
type writtenPath struct {
	service *Service
	written string
	pos     Pos
}

// CheckDirectories warns of each <directory> that reads like another path, and does not exist where it really leads,
// and of each <kz:fallback> that an existing directory lacks.
func (c *Config) CheckDirectories() (found Diagnostics) {
	for _, d := range c.rootedDirs {
		if _, err := os.Stat(d.service.Directory.Directory); !errors.Is(err, fs.ErrNotExist) {
			continue
		}
		if text := c.missingDirectory(d); text != "" {
			found = append(found, Diagnostic{Pos: d.pos, Rule: "S-10", Severity: Warning, Text: fmt.Sprintf(
				"service %q: <directory> %s %s", shown(d.service.Name), d.written, text)})
		}
	}
	for _, f := range c.fallbacks {
		d := f.service.Directory
		_, dirErr := os.Stat(d.Directory)
		if _, err := os.Stat(filepath.Join(d.Directory, d.Fallback)); dirErr == nil && errors.Is(err, fs.ErrNotExist) {
			found = append(found, Diagnostic{Pos: f.pos, Rule: "S-10", Severity: Warning, Text: fmt.Sprintf(
				"service %q: <kz:fallback> %q does not exist in %s, so deep links get 404; create the file, or correct its name",
				shown(f.service.Name), shown(f.written), d.Directory)})
		}
	}
	return found
}

func (l *loader) checkFallback(n *node, s *Service, p settings) {
	d := s.Directory
	if d.Fallback == "" {
		return
	}
	d.Fallback = strings.TrimPrefix(strings.TrimPrefix(d.Fallback, "/"), "./")
	if !fs.ValidPath(d.Fallback) || d.Fallback == "." || strings.ContainsAny(d.Fallback, `\:?$"`) || strings.Contains(d.Fallback, " =") || slices.Contains(switchWords, strings.ToLower(d.Fallback)) {
		l.errorf(p.pos("kz:fallback"), "S-10", "%s: <kz:fallback> %q is not a file in <directory>; write its path from there, such as index.html", l.service(n), shown(p.text("kz:fallback")))
		return
	}
	l.cfg.fallbacks = append(l.cfg.fallbacks, writtenPath{s, p.text("kz:fallback"), p.pos("kz:fallback")})
}

// webPath resolves a directory against base, even with a leading slash; only a
// file: URI is absolute. besideFile is kz:dot.paths.
func (l *loader) webPath(n, c *node, base string, besideFile bool) string {
	text := filepath.FromSlash(c.text)
	u, err := url.Parse(c.text)
	switch {
	case err == nil && u.Scheme == "file" && u.Path != "" && (u.Host == "" || u.Host == "localhost"):
		return filepath.Clean(filepath.FromSlash(u.Path))
	case strings.Contains(c.text, "://") || err == nil && u.Scheme == "file":
		l.errorf(c.pos, "S-10", "%s: <%s> %q is not a file path; write a path below the web root, or file:///absolute/path", l.service(n), c.name, shown(c.text))
		return ""
	case besideFile && isDotPath(c.text):
		return l.below(l.cfg.Dir, text)
	case escapes(text):
		l.errorf(c.pos, "S-10", "%s: <%s> %q leaves %s; write a path below it, or file:///absolute/path", l.service(n), c.name, shown(c.text), base)
		return ""
	}
	return l.below(base, text)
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
			value = strings.ToLower(strings.TrimSpace(value))
			value, d.Modified = strings.CutPrefix(value, "m+")
			number, unit := cutNumber(strings.TrimSpace(value))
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
