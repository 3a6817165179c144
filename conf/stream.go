package conf

import (
	"io"
	"os"
	"path/filepath"
	"strings"
)

// textKey is the key in [Files] of a configuration that is in no file. All other keys are absolute paths.
const textKey = "-"

// Text returns the configuration if it came from a stream or from [Options.Text], and nil if it came from a file.
func (f Files) Text() []byte { return f[textKey] }

// IsStream reports whether path names an open descriptor, such as standard input or a shell's <(command). It can be
// read only once.
func IsStream(path string) bool {
	return isStdin(path) || strings.HasPrefix(path, "/dev/fd/") || strings.HasPrefix(path, "/proc/self/fd/")
}

func isStdin(path string) bool { return path == "-" || path == "/dev/stdin" }

// loadText is Load for a configuration that is in no file. Its relative paths start at the working directory.
func loadText(name string, o Options) (*Config, Diagnostics) {
	text, err := o.text(name)
	if err != nil {
		return nil, unreadable(name, err)
	}
	o.Files[textKey] = text
	label := filepath.Base(name)
	if IsStream(name) {
		label = "stdin"
	}
	l := newLoader(label, o)
	l.cfg.File, l.cfg.host.Name = name, name
	return l.load(text)
}

// text returns the text that was read before, or the one that is given, or else reads the stream.
func (o *Options) text(stream string) ([]byte, error) {
	switch {
	case o.Files.Text() != nil:
		return o.Files.Text(), nil
	case o.Text != nil:
		return o.Text, nil
	}
	in := os.Stdin
	if !isStdin(stream) {
		f, err := os.Open(stream)
		if err != nil {
			return nil, reason(err)
		}
		defer f.Close()
		in = f
	}
	text, err := io.ReadAll(io.LimitReader(in, int64(fileSize.max)+1))
	return text, reason(err)
}
