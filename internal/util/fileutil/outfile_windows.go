package fileutil

import (
	"io/fs"
	"os"
)

// keepOwner does nothing: files inherit from their directory.
func keepOwner(*os.File, fs.FileInfo) {}
