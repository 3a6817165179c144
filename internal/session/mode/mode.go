// Package mode defines the enumerations used in service options. It is separate from the services so that conf, which
// also builds for Windows, can use the constants.
package mode

// Strategy says when the gateway connects to the backend.
type Strategy uint8

// The values of the property connect.strategy.
const (
	Immediate Strategy = iota // when the client arrives
	Prepared                  // before clients arrive, keeping prepared.connection.count connections ready
	Deferred                  // with the client's first message
)

// An Outage says which close code a WebSocket client gets when its backend connection ends: either 1000, a normal
// closure, after which clients do not reconnect, or a code for an outage, after which they do:
//
//	1011  the backend violated the protocol
//	1012  the backend connection was lost or closed cleanly
//	1013  the backend was unreachable or timed out, or no port or file
//	      descriptor was free for the connection
//	1000  none of these, or the client is KAAZING Gateway's
//
// The reasons are in docs/dev/decisions.md, "A lost backend is not a normal closure". 1014 would fit too, but some
// libraries treat it as a protocol error. If a WebSocket backend sends a Close frame, its code and reason are
// forwarded.
type Outage uint8

// The values of Outage. Each says when the end of a backend connection is reported to the client as an outage.
const (
	AnyEnd  Outage = iota // always, even if a TCP backend closes cleanly because it is being stopped
	Failure               // only after a failure; a clean close of a TCP backend is a normal close
	Never                 // never; the close code is always 1000
)

// A Handover says in which cases a client stays connected when its WebSocket backend closes. The session then fails
// over to another backend, which gets the same handshake and the previous backend's resume token
// (docs/zero-downtime.md).
type Handover uint8

// The values of kz:handover.
const (
	NoHandover Handover = iota
	OnResume            // the backend closes with 1012, and has given a message count or a token
	OnRestart           // the backend closes with 1012
	OnAnyEnd            // the backend closes with 1012 or 1001, or the connection is lost
)

// Compression says who compresses the WebSocket messages that a client gets.
type Compression uint8

// The values of kz:ws.compression.
const (
	NoCompression      Compression = iota
	GatewayCompression             // the gateway, unless the backend has already compressed them
	BackendCompression             // only the backend, which also decides whether the client may compress
)

// Forwarded says what an http.proxy does with the client's X-Forwarded-* and Forwarded headers.
type Forwarded uint8

// The values of the property use-forwarded.
const (
	Ignore  Forwarded = iota // passed through
	Exclude                  // removed
	Inject                   // passed through with our own values appended
)

// LocationPaths says how an http.proxy interprets the path of an absolute Location that could be either a backend path
// or a public one.
type LocationPaths uint8

// The values of kz:location.paths.
const (
	AutoPaths    LocationPaths = iota // decided for each request
	BackendPaths                      // a backend path, which is mapped to the accept URI
	PublicPaths                       // a public path, which is left unchanged
)
