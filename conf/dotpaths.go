package conf

import (
	"fmt"
	"net/url"
	"os"
	"path"
	"path/filepath"
	"strings"
)

// isDotPath reports whether a path begins with ./ or ../ and ends in a name. A bare "./" does not count: it has always
// meant the web root, and the configuration's own directory holds keys.
func isDotPath(text string) bool {
	last := path.Base(path.Clean(text))
	return (strings.HasPrefix(text, "./") || strings.HasPrefix(text, "../")) && last != "." && last != ".."
}

// missingDirectory says where a <directory> that does not exist was looked for, and what its author may have meant.
// It returns "" if nothing suggests a mistake: the files may only be on another host.
func (c *Config) missingDirectory(d writtenPath) string {
	resolved, meant := d.service.Directory.Directory, filepath.Join(c.Dir, d.written)
	inWebRoot := fmt.Sprintf("is relative to the web root, and %s does not exist", resolved)
	switch _, err := os.Stat(meant); {
	case strings.HasPrefix(d.written, "/"):
		return fmt.Sprintf("%s; for an absolute path write %s", inWebRoot, &url.URL{Scheme: "file", Path: d.written})
	case err != nil && !isDotPath(d.written):
		return ""
	case resolved == meant:
		return fmt.Sprintf("means %s, which does not exist; create it, or correct the path", resolved)
	}
	remedy := fmt.Sprintf("%s; for %s write ./%s", inWebRoot, meant, path.Clean(d.written))
	if !d.service.Directory.BesideFile {
		remedy += ", with <kz:dot.paths>configuration</kz:dot.paths>"
	}
	return remedy
}
