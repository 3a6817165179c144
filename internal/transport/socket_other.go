//go:build !linux

package transport

import "time"

// SilenceAfterDrops returns 0, since this system does not count the drops of a socket.
func SilenceAfterDrops(Transport) time.Duration { return 0 }

// UnreadBytes returns 0, since only Linux is asked.
func UnreadBytes(Transport) int { return 0 }
