//go:build !linux

package fileutil

// HasCapabilities always reports false, because only Linux has file capabilities.
func HasCapabilities(string) bool { return false }

// CopyCapabilities does nothing, because only Linux has file capabilities.
func CopyCapabilities(_, _ string) error { return nil }
