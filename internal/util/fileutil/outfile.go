package fileutil

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
)

// This file writes to a path given by the user: a new or existing file, a device, a pipe or a symbolic link. Only the
// content of a regular file is ever replaced.

// IsOutputStream reports whether name is a device, a pipe or stdout. Such a target has no directory for related files,
// and no contents to protect from overwriting.
func IsOutputStream(name string) bool {
	info, err := os.Stat(name)
	return err == nil && (!info.Mode().IsRegular() && !info.IsDir() || isStdout(info))
}

func isStdout(info fs.FileInfo) bool {
	out, err := os.Stdout.Stat()
	return err == nil && os.SameFile(info, out)
}

// CheckOutput returns the error that [WriteOutput] would return, so that a command can fail before it prompts the user.
// An existing file is an error unless overwrite is set.
func CheckOutput(name string, overwrite bool) error {
	info, err := os.Stat(name)
	switch {
	case IsOutputStream(name):
		return nil
	case err == nil && info.IsDir():
		return fmt.Errorf("%s is a directory; name a file", name)
	case err == nil && !overwrite:
		return fmt.Errorf("%s %w and is not overwritten", name, errExists)
	case err == nil:
		return nil
	case !errors.Is(err, fs.ErrNotExist):
		return err
	}
	tmp, err := os.CreateTemp(filepath.Dir(target(name)), ".kzfast-*")
	if err != nil {
		return fmt.Errorf("%s cannot be written: %w", name, errors.Unwrap(err)) // omit the temporary file's name
	}
	return errors.Join(tmp.Close(), os.Remove(tmp.Name()))
}

// errExists is [fs.ErrExist] with a text that reads well after a file name.
var errExists error = existsError{}

type existsError struct{}

func (existsError) Error() string        { return "exists" }
func (existsError) Is(target error) bool { return target == fs.ErrExist }

// WriteOutput writes text to name. A regular file is replaced atomically and keeps its owner and mode; mode is for a
// new file.
func WriteOutput(name string, text []byte, mode fs.FileMode, overwrite bool) error {
	if err := CheckOutput(name, overwrite); err != nil {
		return err
	}
	info, err := os.Stat(name)
	if err == nil && IsOutputStream(name) {
		return writeInPlace(name, info, text)
	}
	name = target(name)
	t, err := os.CreateTemp(filepath.Dir(name), "."+filepath.Base(name)+"-*")
	if err != nil && info != nil { // the directory is not writable, so overwrite the file in place
		return writeInPlace(name, info, text)
	}
	if err != nil {
		return err
	}
	defer os.Remove(t.Name()) // fails after a successful rename
	if info != nil {
		mode = info.Mode().Perm()
		keepOwner(t, info)
	}
	_, err = t.Write(text)
	err = errors.Join(err, t.Chmod(mode), t.Close())
	if err != nil {
		return err
	}
	err = os.Rename(t.Name(), name)
	if err != nil && info != nil { // a mount point cannot be replaced, so overwrite it in place
		return writeInPlace(name, info, text)
	}
	return err
}

// writeInPlace writes to an existing file without replacing it.
func writeInPlace(name string, info fs.FileInfo, text []byte) error {
	if isStdout(info) {
		_, err := os.Stdout.Write(text)
		return err
	}
	f, err := os.OpenFile(name, os.O_WRONLY|os.O_TRUNC, 0)
	if err != nil {
		return err
	}
	_, err = bytes.NewReader(text).WriteTo(f)
	return errors.Join(err, f.Close())
}

// target resolves symbolic links, including one to a file that does not exist yet.
func target(name string) string {
	for range 40 { // Linux follows at most 40 symbolic links
		link, err := os.Readlink(name)
		if err != nil {
			break
		}
		if !filepath.IsAbs(link) {
			dir, err := filepath.EvalSymlinks(filepath.Dir(name))
			if err != nil {
				break
			}
			link = filepath.Join(dir, link)
		}
		name = link
	}
	return name
}
