// Package snapshot encodes and decodes the state that an upgrade passes from the old process to the new one. Package
// upgrade decides what goes into it.
package snapshot
