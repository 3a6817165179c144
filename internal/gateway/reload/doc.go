// Package reload switches a running gateway to a new configuration, and decides what that means for each open session,
// after a reload or an upgrade. A session moves to the route that replaces its own, or is closed if the new rules
// reject its client.
//
// inplace.go makes the switch, and catalog.go matches old routes to new ones.
// migration.go moves sessions in a reload, and restored.go in an upgrade. Both decide by check.go and rules.go.
package reload
