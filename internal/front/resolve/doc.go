// Package resolve decides what a request asks for. It is the only code that interprets a request's method, host and path.
//
//	head ─▶ Target.Resolve ─▶ Target ─▶ admission rules, login server, access log, service
//
// KAAZING's clients put a method into the path or the query, an origin into another header, and the name of a transport
// behind the path (protocol.md §0, §1.8, §1.9). [Target.Resolve] undoes these conventions before it chooses the route, so
// that what is forwarded is what was checked. It also finds the owners of the target: the other accepts to which a backend
// may take its host and path to belong.
//
// Read target.go first, and then locate.go (the route), conventions.go and owners.go.
//
// The package does no I/O, keeps no state and applies no rule. Its type parameter is the caller's route, of which it sees only
// the [MatchCriteria].
package resolve
