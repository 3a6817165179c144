// Package resolve routes HTTP requests. It is the only code that interprets a request's method, host and path.
//
//	head ─▶ Target.Resolve ─▶ Target ─▶ admission rules, login server, access log, service
//
// KAAZING's clients put a method into the path or the query, an origin into another header, and the name of a transport
// after the path (protocol.md §0, §1.8, §1.9). [Target.Resolve] applies these conventions before the access checks run,
// so that what is forwarded is what was checked. A [Decoder] parses them, but cannot change the target. Resolve also
// finds the owners of the target: the other routes that its host and path could match if a backend normalized them
// differently.
//
// Read target.go first, and then locate.go (the route lookup), conventions.go, decoder.go and owners.go.
//
// The package does no I/O, keeps no state and runs no access check. Its type parameter is the caller's route, of which
// it sees only the [MatchCriteria].
package resolve
