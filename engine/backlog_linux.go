package engine

import (
	"os"
	"strconv"
	"strings"

	"golang.org/x/sys/unix"
)

// somaxconn returns the kernel's bound on listen queues.
func somaxconn() int {
	b, err := os.ReadFile("/proc/sys/net/core/somaxconn")
	if err != nil {
		return unix.SOMAXCONN
	}
	n, err := strconv.Atoi(strings.TrimSpace(string(b)))
	if err != nil || n <= 0 {
		return unix.SOMAXCONN
	}
	return n
}

// sysQueued returns the number of connections in the queue of a listening socket, or 0 if the kernel does not tell.
func sysQueued(fd int) int {
	var info unix.TCPInfo
	sysTCPInfo(fd, &info)
	return int(info.Unacked)
}
