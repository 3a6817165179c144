//go:build !unix

package logs

import (
	"io/fs"
	"os"
)

// The gateway does not run on these systems, so the following functions do nothing.

func mayWrite(string, bool) error { return nil }

func isDeleted(fs.FileInfo) bool { return false }

func copyOwner(*os.File, fs.FileInfo) {}

func tryLock(*os.File) (unlock func(), ok bool) { return func() {}, true }

func blockUnlessPolled(*os.File) {}

func setAppend(*os.File) {}
