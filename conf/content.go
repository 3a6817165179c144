package conf

import (
	"cmp"
	"path/filepath"
	"slices"
	"strings"
	"unicode/utf8"
)

// Content is the body of a response that the configuration supplies.
type Content struct {
	Type string // value of Content-Type
	Body []byte // shared: nobody may change it
}

// maxContentBytes bounds a body, which is kept in memory and queued for each client in one piece.
const maxContentBytes = 1 << 20

// readContent reads the file that the option c of the service n names. The file counts among [Config.Files], and is
// sent byte for byte. It returns nil after an error.
func (l *loader) readContent(n, c *node, name string) *Content {
	path := l.path(name)
	data, err := l.read(path)
	switch {
	case err != nil:
		l.errorf(c.pos, "KZ-16", "%s: <%s> %s cannot be read: %v; name a file, by its absolute path or relative to the configuration", l.service(n), c.tag(), shown(path), err)
		return nil
	case len(data) > maxContentBytes:
		l.errorf(c.pos, "KZ-16", "%s: <%s> %s is larger than 1 MiB; serve large files and images with a directory service", l.service(n), c.tag(), shown(path))
		return nil
	}
	l.cfg.bodyFiles = append(l.cfg.bodyFiles, BodyFile{path, c.pos})
	var types Service
	l.resolveMIME(n, &types)
	extension := strings.ToLower(strings.TrimPrefix(filepath.Ext(path), "."))
	return newContent(cmp.Or(types.MIME[extension], "text/plain"), data)
}

// newContent declares the charset of a text that is UTF-8. Any other has to declare its own.
func newContent(mediaType string, body []byte) *Content {
	if strings.HasPrefix(mediaType, "text/") && !strings.Contains(mediaType, ";") && utf8.Valid(body) && !slices.Contains(body, 0) {
		mediaType += "; charset=utf-8"
	}
	return &Content{Type: mediaType, Body: body}
}

// dedent removes the indentation that the lines of an element's text share. The first line has lost its own already.
func dedent(text string) string {
	lines := strings.Split(text, "\n")
	indent := len(text)
	for _, line := range lines[1:] {
		if rest := strings.TrimLeft(line, " \t"); rest != "" {
			indent = min(indent, len(line)-len(rest))
		}
	}
	for i := 1; i < len(lines); i++ {
		lines[i] = lines[i][min(indent, len(lines[i])):]
	}
	return strings.Join(lines, "\n")
}

// A BodyFile is a file that the configuration names as the body of a response.
type BodyFile struct {
	Path string // absolute
	Pos  Pos
}

// BodyFiles lists them in the order in which they were read.
func (c *Config) BodyFiles() []BodyFile { return c.bodyFiles }
