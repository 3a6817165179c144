// Package streaming implements sessions whose messages travel in the bodies of HTTP responses, and which outlive those
// responses. The [EventStream] (protocol.md §7) is one kind, and other packages build theirs by embedding a [Core].
//
// A session lives in the [Table] of the loop that its ID selects. It writes to the current response, or to a queue until
// the next one. The package does no admission: package front does that, and then hands the connection to the session.
//
// Everything but [Strays] belongs to one loop.
package streaming
