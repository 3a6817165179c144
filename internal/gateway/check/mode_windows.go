package check

import "io/fs"

// anybodyMay is not known: files have no such modes here.
func anybodyMay(fs.FileInfo) bool { return false }
