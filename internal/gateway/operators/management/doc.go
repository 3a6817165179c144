// Package management serves the admin API: on a Unix socket for the kzfast command, on TCP ports for operators and
// probes, and as the Command Center at a directory service. It also pauses them for an upgrade.
package management
