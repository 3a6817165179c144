package access

import "fmt"

// maxSocketPath is the longest Unix socket path that every supported system accepts, in bytes.
const maxSocketPath = 103

// CheckSocketPath returns an error if path is too long for the admin socket.
func CheckSocketPath(path string) error {
	if len(path) > maxSocketPath {
		return fmt.Errorf("the path has %d characters, and the limit is %d; set a shorter path in <kz:admin.socket>", len(path), maxSocketPath)
	}
	return nil
}
