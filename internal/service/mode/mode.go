// Package mode has the enumerations in the options of services. It stands apart from them so that conf, which also builds
// for Windows, can name the constants.
package mode

// Strategy says when the back end is connected.
type Strategy uint8

// The strategies of property connect.strategy.
const (
	Immediate Strategy = iota // when the client arrives
	Prepared                  // before clients arrive, prepared.connection.count at a time
	Deferred                  // with the client's first message
)

// An Outage says which close code a WebSocket client gets when its back end
// ends: 1000, the normal end of a conversation, after which clients stay away,
// or a code for an outage, after which they connect again:
//
//	1011  the back end broke the protocol
//	1012  the connection to it was lost, or closed in order
//	1013  it was not reached, did not answer in time, or there is no port or file
//	      descriptor free for a connection to it
//	1000  none of these, or the client is KAAZING Gateway's
//
// The reasons are in docs/dev/decisions.md, "A lost backend is not a normal closure".
// 1014 would fit too, but some libraries take it for a fault of ours. The code
// and reason of a WebSocket back end's own Close frame are passed on.
type Outage uint8

// The ends that count as outages.
const (
	AnyEnd  Outage = iota // also that a tcp back end closes in order, as it does when it is stopped
	Failure               // a tcp back end that closes in order has ended the conversation
	Never                 // always 1000
)

// A Handover says which ends of its WebSocket backend a client survives. It then fails over to another backend, which
// gets the same handshake and the resume token that the last one has left (docs/zero-downtime.md).
type Handover uint8

// The values of kz:handover.
const (
	NoHandover Handover = iota
	OnResume            // the backend closes with 1012, and has given a message count or a token
	OnRestart           // it closes with 1012
	OnAnyEnd            // it closes with 1012 or 1001, or is lost
)

// Compression says who compresses the WebSocket messages that a client gets.
type Compression uint8

// The values of kz:ws.compression.
const (
	NoCompression      Compression = iota
	GatewayCompression             // the gateway, unless the backend has
	BackendCompression             // only the backend, which also decides whether the client may compress
)

// Forwarded says what an http.proxy does with the client's X-Forwarded-* and Forwarded headers.
type Forwarded uint8

// The values of use-forwarded.
const (
	Ignore  Forwarded = iota // passed through
	Exclude                  // removed
	Inject                   // passed through with our own values appended
)

// LocationPaths says whose path an http.proxy expects in an absolute Location that could have either.
type LocationPaths uint8

// The values of kz:location.paths.
const (
	AutoPaths    LocationPaths = iota // decided for each request
	BackendPaths                      // the backend's, which is mapped to the accept URI
	PublicPaths                       // the client's, which stays
)
