// Package inplace reloads a configuration within the running process. Package gateway builds the new services and
// listeners (a [Generation]) beside the old ones, and [Commit] switches between them.
//
// It binds the new addresses, which is the last step that can fail. It then pauses all event loops to activate the new
// routes, for a time that grows with the number of routes but not of connections. Finally, package migration moves the
// open sessions. Requests in flight finish with the old services.
package inplace
