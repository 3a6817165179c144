//go:build !checked

package checked

// Enabled reports whether this build has the tag "checked".
const Enabled = false

// A Scope takes no space and does nothing in this build.
type Scope struct{}

// AddScratch does nothing in this build.
func (*Scope) AddScratch(...*[]byte) {}

// Hold does nothing in this build.
func (*Scope) Hold(any) {}

// End does nothing in this build.
func (*Scope) End() {}
