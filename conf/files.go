package conf

import (
	"bytes"
	"errors"
	"io/fs"
	"maps"
	"slices"

	"github.com/kzfast/kzfast/internal/util/fileutil"
)

// Files are the texts that make up a configuration, by absolute path: that of its own file, those
// of the files that it includes, of its users and of the keys of its cluster and its tunnels. One that cannot be
// read has none. Files that count without a reload when they change, such as certificates, are
// not among them. A configuration that is in no file is kept too; see [Files.Text].
type Files map[string][]byte

// Again reads the same files as they are now.
func (f Files) Again() Files {
	now := maps.Clone(f)
	for _, path := range f.Paths() {
		now[path], _ = readFile(path)
	}
	return now
}

// Equal reports whether both have the same files with the same texts.
func (f Files) Equal(g Files) bool { return maps.EqualFunc(f, g, bytes.Equal) }

// Paths lists the files in alphabetical order.
func (f Files) Paths() []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(f)), func(path string) bool { return path == textKey || path == inputsKey })
}

// read gives the text of a file, which may have been read before.
func (f Files) read(path string) ([]byte, error) {
	path = abs(path)
	if text := f[path]; len(text) > 0 {
		return text, nil
	}
	text, err := readFile(path)
	f[path] = text
	return text, err
}

// readFile reads a regular file of bounded size.
func readFile(path string) ([]byte, error) {
	data, err := fileutil.ReadRegularText(path, int64(fileSize.max)+1)
	if err != nil {
		return nil, reason(err)
	}
	return data, nil
}

// reason is the system's reason without the path, which messages name already.
func reason(err error) error {
	if pe, ok := errors.AsType[*fs.PathError](err); ok {
		return pe.Err
	}
	return err
}
