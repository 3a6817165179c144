// Package upgrade passes the connections of a gateway to a new program, which replaces the process by exec. [Run]
// pauses the old process step by step and writes a snapshot. [Restore] takes the connections over in the new one.
package upgrade
