//go:build !linux

package session

import "time"

// Only Linux is asked for the state of a socket.

func silenceAfterDrops(Transport) time.Duration { return 0 }
func unreadBytes(Transport) int                 { return 0 }
