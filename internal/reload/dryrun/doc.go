// Package dryrun reports what a reload or an upgrade would do, and changes nothing. It compares the running generation
// with the [Plan] of the next one. A real reload uses the same checks of ports and certificates before it begins.
package dryrun
