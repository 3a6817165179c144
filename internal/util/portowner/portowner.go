// Package portowner tells who of this machine has a socket: which process is at an address that somebody else
// wants to listen at, and which user has connected.
package portowner

import "fmt"

// A Process has the address.
type Process struct {
	Name string
	PID  int
}

// String is as in: "nginx" (pid 12).
func (p Process) String() string { return fmt.Sprintf("%q (pid %d)", p.Name, p.PID) }
