package logs

import (
	"fmt"
	"io"
	"os"
	"syscall"
)

// isJournal reports whether out is the stream that systemd has connected to journald (systemd.exec(5), JOURNAL_STREAM).
// The variable alone does not tell: children inherit it, wherever their output goes.
func isJournal(out io.Writer) bool {
	f, ok := out.(*os.File)
	if !ok {
		return false
	}
	info, err := f.Stat()
	if err != nil {
		return false
	}
	s, ok := info.Sys().(*syscall.Stat_t)
	return ok && os.Getenv("JOURNAL_STREAM") == fmt.Sprintf("%d:%d", s.Dev, s.Ino)
}
