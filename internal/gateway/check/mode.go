//go:build !windows

package check

import "io/fs"

// anybodyMay reports whether all users of the host may read or change a file.
func anybodyMay(info fs.FileInfo) bool { return info.Mode().Perm()&0o006 != 0 }
