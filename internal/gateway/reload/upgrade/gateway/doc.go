// Package gateway has the types that gob encodes in the snapshot of an upgrade. Other packages import it as wire.
//
// gob writes the names of fields, types and this package into the snapshot, and quotes them in errors. So they stay as
// earlier releases have them. Package formats has the rule for changing a field.
package gateway
