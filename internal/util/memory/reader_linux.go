package memory

import (
	"bytes"
	"errors"
	"io/fs"
	"strconv"

	"github.com/kzfast/kzfast/internal/util/fileutil"
)

// A reader reads the kernel's small text files into one reused buffer, since they are polled for the life of the
// process.
type reader struct {
	buf [8 << 10]byte
}

// read returns the start of a file, valid until the next call. A file that is missing or hidden is
// empty: which files exist depends on the kernel's version and options.
func (r *reader) read(path string) ([]byte, error) {
	text, err := fileutil.ReadPseudo(path, r.buf[:])
	if errors.Is(err, fs.ErrNotExist) || errors.Is(err, fs.ErrPermission) {
		return nil, nil
	}
	return text, err
}

// readNumber reads a file that holds one number. If the file holds none, for example "max", it returns the argument
// fallback.
func (r *reader) readNumber(path string, fallback int64) (int64, error) {
	text, err := r.read(path)
	return number(text, fallback), err
}

// field returns the number in the line that begins with name, or 0.
func field(text []byte, name string) int64 {
	for line := range bytes.Lines(text) {
		if key, value, _ := bytes.Cut(line, []byte(" ")); string(key) == name {
			return number(value, 0)
		}
	}
	return 0
}

func number(text []byte, fallback int64) int64 {
	word, _, _ := bytes.Cut(bytes.TrimSpace(text), []byte(" "))
	if len(word) == 0 || word[0] < '0' || word[0] > '9' {
		return fallback
	}
	n, err := strconv.ParseInt(string(word), 10, 64)
	if err != nil {
		return fallback
	}
	return n
}
