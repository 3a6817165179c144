package cli

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/kzfast/kzfast/internal/util/fileutil"
)

// replaceFile puts a copy of file in the place of another one, with its mode and owner, and keeps
// that one as before. At every moment there is a whole file. The copy gets its capabilities too, if this user may grant them.
func replaceFile(file, place, before string) error {
	old, err := os.Stat(place)
	if err != nil {
		return err
	}
	if given, err := os.Stat(file); err != nil {
		return err
	} else if os.SameFile(given, old) {
		return fmt.Errorf("%s is already the installed binary; 'kzfast reload' loads it", file)
	}
	next, err := copyFile(file, place, old)
	if err != nil {
		return err
	}
	defer os.Remove(next)
	if err := os.Remove(before); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	if os.Link(place, before) != nil { // the file system has no links
		kept, err := copyFile(place, place, old)
		if err != nil {
			return err
		}
		if err := os.Rename(kept, before); err != nil {
			return err
		}
	}
	return os.Rename(next, place)
}

// copyFile writes a copy beside another file, and gives its path.
func copyFile(file, beside string, like fs.FileInfo) (path string, err error) {
	from, err := os.Open(file)
	if err != nil {
		return "", err
	}
	defer from.Close()
	to, err := os.CreateTemp(filepath.Dir(beside), filepath.Base(beside)+".*")
	if err != nil {
		return "", err
	}
	_, err = io.Copy(to, from)
	if o := ownerOf(like); os.Getuid() == 0 {
		err = errors.Join(err, to.Chown(o.uid, o.gid))
	}
	if err = errors.Join(err, to.Chmod(like.Mode()), to.Sync(), to.Close()); err != nil {
		os.Remove(to.Name())
		return "", err
	}
	_ = fileutil.CopyCapabilities(beside, to.Name()) // last, since chown removes them; the upgrade works without, and warns
	return to.Name(), nil
}
