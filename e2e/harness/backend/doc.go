//go:build linux

// Package backend has the back ends, feeds and application servers that end-to-end tests put behind a gateway, and their clients.
package backend
