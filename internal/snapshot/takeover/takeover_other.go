//go:build unix && !linux

package takeover

// Supported reports whether this system can replace a running process.
const Supported = false

// StartPath returns "": a link that has moved would only make upgrades fail.
func StartPath() string { return "" }

// NewSpool returns an empty spool.
func NewSpool() (Spool, error) { return -1, ErrUnsupported }

// Replace becomes another program.
func Replace(string, []byte, []int, func() error) error { return ErrUnsupported }

// Receive returns what the old process has left.
func Receive() (*Received, error) { return nil, nil }

// Return becomes the program before again.
func (r *Received) Return(string) error { return ErrUnsupported }

// Share exempts a descriptor from Commit.
func (r *Received) Share(string) {}

// Commit says that there is no way back.
func (r *Received) Commit() {}
