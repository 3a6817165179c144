package mode

// EventIDs says which readers of an event stream get the gateway's event IDs, with which they can resume it.
type EventIDs uint8

// The values of kz:client.event.ids.
const (
	IDsForAll   EventIDs = iota
	IDsByAccept          // only clients that accept text/event-stream, or resume with a gateway ID
	NoIDs
)

// Credentials says which parts of its first request a client has to repeat to resume a session.
type Credentials struct {
	Explicit                 bool // require only the names listed below, not those that look like a login
	Any                      bool // require any one cookie with a random-looking value, whatever its name
	Cookies, Headers, Params []string
}
