package mode

// EventIDs says which readers of an event stream get the gateway's event IDs, with which they can resume it.
type EventIDs uint8

// The values of kz:client.event.ids.
const (
	IDsForAll   EventIDs = iota
	IDsByAccept          // clients that accept text/event-stream, or resume with such an ID
	NoIDs
)

// Credentials says which parts of its first request a client has to repeat to resume a session.
type Credentials struct {
	Explicit                 bool // only the listed ones; otherwise those that look like a login
	Any                      bool // any one long value, whatever its name
	Cookies, Headers, Params []string
}
