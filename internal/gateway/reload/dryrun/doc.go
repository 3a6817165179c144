// Package dryrun reports what a configuration reload or a binary upgrade would do, and changes nothing. It compares the
// running configuration with the [Plan] of the next one. A real reload uses the same checks of ports and certificates
// before it begins.
package dryrun
