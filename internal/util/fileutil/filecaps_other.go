//go:build !linux

package fileutil

// HasCapabilities reports whether the file at a path has any capability.
func HasCapabilities(string) bool { return false }

// CopyCapabilities gives a file the capabilities of another.
func CopyCapabilities(_, _ string) error { return nil }
