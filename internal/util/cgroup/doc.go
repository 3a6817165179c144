// Package cgroup finds the Linux control groups of this process, of version 1 or 2, and reads their CPU quota.
// It never changes a group. Package memory reads their memory limits.
package cgroup
