//go:build linux

// Package scenario has the workloads that the tests of several subjects run.
package scenario
