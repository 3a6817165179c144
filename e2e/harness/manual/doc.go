//go:build linux

// Package manual reads the pages of the manual and runs their code blocks.
package manual
