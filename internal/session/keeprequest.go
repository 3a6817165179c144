package session

import "time"

// A KeptRequest is a request of which something has been served, on its way into
// the new process.
type KeptRequest struct {
	Stream int
	Held   []byte // read and not served

	Via                          uint8
	Legacy, Upgrade, Close, Head bool
	Carrier                      Carrier
	CORS                         []byte
	Renewed                      []byte // cookies of an authentication server, since version 5

	Took                      time.Duration // so far
	Recorded                  bool          // for the access log, with what follows
	Method, Path, Agent, User string
	Access                    Access
}
