package logs

import (
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"
)

// The size at which an access log file is rotated, and the number of backups that are kept.
const (
	maxAccessBytes = 100 << 20
	maxBackups     = 10
)

// backupTime is the layout of the UTC timestamp in a rotated file's name, such as access-2026-01-31T23-59-59.000.log.
const backupTime = "2006-01-02T15-04-05.000"

// rotate renames a full file, which info describes, to a backup and opens a new one. If the path is a link or cannot be
// renamed, the file keeps growing, and one warning is logged.
func (o *accessOutput) rotate(file *os.File, info fs.FileInfo) {
	if o.isRetrying() {
		return
	}
	unlock, ok := tryLock(file) // excludes other members that share the file
	if !ok {
		return
	}
	defer unlock()
	named, err := os.Lstat(o.path)
	if err == nil && !named.Mode().IsRegular() {
		o.warnUnrotated(fmt.Errorf("%s is a link", o.path))
		return
	}
	if err == nil && os.SameFile(named, info) { // otherwise another process has already rotated the file
		if err := backUp(o.path); err != nil {
			o.warnUnrotated(err)
			return
		}
		createLike(o.path, info)
	}
	if o.reopen() != nil {
		o.reopenInBackground()
	}
}

func (o *accessOutput) warnUnrotated(err error) {
	if !o.warnedUnrotated {
		o.warnedUnrotated = true
		o.log.Warn("access log not rotated", "err", err, "remedy", "it keeps growing, so rotate it with logrotate")
	}
}

// createLike creates a file with the mode and the owner of its predecessor, as far as this process may.
func createLike(path string, old fs.FileInfo) {
	file, err := os.OpenFile(path, accessFlags|os.O_CREATE|os.O_EXCL, old.Mode().Perm())
	if err != nil {
		return // the next open reports the error
	}
	_ = file.Chmod(old.Mode().Perm()) // overrides the umask
	copyOwner(file, old)
	_ = file.Close()
}

// backUp renames the file at path to a backup.
func backUp(path string) error {
	prefix, ext := backupAffixes(path)
	if err := os.Rename(path, filepath.Join(filepath.Dir(path), prefix+time.Now().UTC().Format(backupTime)+ext)); err != nil {
		return err
	}
	go pruneBackups(path)
	return nil
}

// pruneBackups deletes all but the latest backups of path, including those that somebody has compressed. It has a
// goroutine of its own, since lines would overflow the queue while a large file is deleted.
func pruneBackups(path string) {
	prefix, ext := backupAffixes(path)
	entries, _ := os.ReadDir(filepath.Dir(path))
	byTime := make(map[string][]string)
	for _, e := range entries {
		for _, suffix := range []string{ext, ext + ".gz"} {
			rest, hasPrefix := strings.CutPrefix(e.Name(), prefix)
			stamp, hasSuffix := strings.CutSuffix(rest, suffix)
			if _, err := time.Parse(backupTime, stamp); err == nil && hasPrefix && hasSuffix && !e.IsDir() {
				byTime[stamp] = append(byTime[stamp], e.Name())
			}
		}
	}
	stamps := slices.Sorted(maps.Keys(byTime))
	for _, stamp := range stamps[:max(len(stamps)-maxBackups, 0)] {
		for _, name := range byTime[stamp] {
			_ = os.Remove(filepath.Join(filepath.Dir(path), name)) // the next rotation tries again
		}
	}
}

func backupAffixes(path string) (prefix, ext string) {
	ext = filepath.Ext(path)
	return strings.TrimSuffix(filepath.Base(path), ext) + "-", ext
}
