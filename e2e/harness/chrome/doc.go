//go:build linux

// Package chrome drives Chromium for the end-to-end tests.
package chrome
