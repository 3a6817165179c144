//go:build !linux

package filecaps

// Has reports whether the file at a path has any capability.
func Has(string) bool { return false }

// Copy gives a file the capabilities of another.
func Copy(_, _ string) error { return nil }
