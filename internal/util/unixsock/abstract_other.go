//go:build unix && !linux

package unixsock

const hasAbstract = false
