package access

import (
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"time"
)

// In a container without a writable directory, a gateway has no admin socket. Its HEALTHCHECK then uses an abstract
// socket, which needs no file. Any process in the container's network namespace can connect to it, so it serves only
// probes.

// ListenForProbes opens the abstract socket of a gateway that could not open its admin socket at path.
func ListenForProbes(path string) (net.Listener, error) {
	return net.Listen("unix", socketPrefix()+filepath.Base(path))
}

// FindProbes returns the name of the abstract socket that replaces the admin socket at path, or "" if there is none. If
// path is "", it returns the socket of the container's gateway, provided that exactly one has such a socket.
func FindProbes(path string) string {
	prefix, only := socketPrefix(), ""
	if path != "" {
		only = prefix + filepath.Base(path)
	} else {
		table, _ := os.ReadFile("/proc/net/unix")
		found := make(map[string]bool) // a set, because /proc/net/unix repeats a socket for each connection
		for line := range strings.Lines(string(table)) {
			if i := strings.Index(line, prefix); i >= 0 {
				only = strings.TrimSpace(line[i:])
				found[only] = true
			}
		}
		if len(found) != 1 {
			return ""
		}
	}
	c, err := net.DialTimeout("unix", only, time.Second)
	if err != nil {
		return ""
	}
	defer c.Close()
	if uid, ok := peerID(c.(*net.UnixConn)); !ok || uid != 0 && int(uid) != os.Getuid() && os.Getuid() != 0 {
		return "" // another user's socket
	}
	return only
}

// socketPrefix returns the name prefix for this container's sockets, since containers may share a network namespace.
func socketPrefix() string {
	var ns syscall.Stat_t
	_ = syscall.Stat("/proc/self/ns/mnt", &ns)
	return fmt.Sprintf("@kzfast-%d-", ns.Ino)
}
