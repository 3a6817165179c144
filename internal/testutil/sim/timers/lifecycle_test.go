//go:build linux

package timers

import (
	"testing"
	"time"
)

// lifecycleEvents are what can happen to a session. Each has some time to end it.
var lifecycleEvents = []struct {
	name string
	wait time.Duration
	act  func(*cell)
}{
	{"reload", 3 * time.Second, func(c *cell) { c.deny("192.0.2.0/24") }},
	{"upgrade", 3 * time.Second, (*cell).upgrade},
	{"remove service", 40 * time.Second, (*cell).removeService},
	{"revoke address", 15 * time.Second, func(c *cell) { c.deny("10.0.0.0/8") }},
	{"revoke user", 15 * time.Second, (*cell).removeUser},
	{"kick", 15 * time.Second, (*cell).kick},
	{"gradual drain", 25 * time.Second, func(c *cell) { c.drain("gradual") }},
	{"finishing drain", 25 * time.Second, func(c *cell) { c.drain("finish") }},
	{"stop", 45 * time.Second, (*cell).stop},
	{"client closes", 15 * time.Second, func(c *cell) { go c.client.close() }},
	{"backend closes", 15 * time.Second, func(c *cell) { c.backendProcess.Do(c.backend.close) }},
}

const (
	webSocketBackend = "ws://backend.test/"
	httpBackend      = "http://backend.test/"
	shortGrace       = "<kz:client.grace>5</kz:client.grace>"
	acceptEvents     = "Accept: text/event-stream"
)

// lifecycles has a row for each kind of session. A cell says what the client and the backend see: "client | backend", and for a
// stop "| exit". Each part has its delay, to the nearest 5 s. "open" alone means that messages still pass.
var lifecycles = []struct {
	sessionKind
	want map[string]string
}{
	{sessionKind{
		name: "WebSocket", client: runWebSocketClient, backend: runWebSocketBackend,
		accept: "ws", service: "proxy", target: webSocketBackend,
	}, map[string]string{
		"reload":          "open",
		"upgrade":         "open",
		"remove service":  "1001 | 1001",
		"revoke address":  "1008 | 1008",
		"revoke user":     "1008 | 1008",
		"kick":            "1000 | 1001",
		"gradual drain":   "1001 | 1001",
		"finishing drain": "1001 after 5s | 1001 after 5s",
		"stop":            "1001 | 1001 | exit",
		"client closes":   "4000 | 4000",
		"backend closes":  "4000 | 4000",
	}},
	// The service has no login.
	{sessionKind{
		name: "TCP", client: runTCPClient, backend: (*endpoint).speakTCP,
		accept: "tcp", service: "proxy", target: "tcp://backend.test:80",
	}, map[string]string{
		"reload":          "open",
		"upgrade":         "open",
		"remove service":  "FIN | FIN",
		"revoke address":  "FIN | FIN",
		"revoke user":     "open",
		"kick":            "FIN | reset",
		"gradual drain":   "FIN | FIN",
		"finishing drain": "FIN after 5s | FIN after 5s",
		"stop":            "FIN | FIN | exit",
		"client closes":   "FIN | FIN",
		"backend closes":  "FIN | FIN",
	}},
	// WSE carries no close codes.
	{sessionKind{
		name: "emulated backend", client: runWebSocketClient, backend: runWebSocketBackend,
		accept: "ws", service: "proxy", target: "wse://gw2.test/",
		second: service("inner", "ws://gw2.test/", "proxy", "connect", webSocketBackend),
	}, map[string]string{
		"reload":          "open",
		"upgrade":         "open",
		"remove service":  "1001 | 1000",
		"revoke address":  "1008 | 1000",
		"revoke user":     "1008 | 1000",
		"kick":            "1000 | 1000",
		"gradual drain":   "1001 | 1000",
		"finishing drain": "1001 after 5s | 1000 after 5s",
		"stop":            "1001 | 1000 | exit",
		"client closes":   "4000 | 1000",
		"backend closes":  "1000 | 4000",
	}},
	// The backend has yet to respond. An upgrade keeps only the client's connection.
	{sessionKind{
		name: "pending handshake", client: runWebSocketClient, backend: runHesitantBackend,
		accept: "ws", service: "proxy", target: webSocketBackend, connectOptions: elements("kz:connect.request", "client"),
	}, map[string]string{
		"reload":          "open",
		"upgrade":         "open | FIN",
		"remove service":  "503 | reset",
		"revoke address":  "403 | reset",
		"revoke user":     "403 | reset",
		"kick":            "503 | reset",
		"gradual drain":   "503 after 5s | reset after 5s",
		"finishing drain": "503 after 5s | reset after 5s",
		"stop":            "503 | reset | exit",
		"client closes":   "left | reset",
		"backend closes":  "502 | left",
	}},
	{sessionKind{
		name: "event stream", client: httpClient(acceptEvents), backend: runWebSocketBackend,
		accept: "sse", service: "proxy", target: webSocketBackend,
	}, map[string]string{
		"reload":          "open",
		"upgrade":         "open",
		"remove service":  "complete | 1001",
		"revoke address":  "complete | 1001",
		"revoke user":     "complete | 1001",
		"kick":            "complete | 1001",
		"gradual drain":   "complete | 1001",
		"finishing drain": "complete after 5s | 1001 after 5s",
		"stop":            "complete | 1001 | exit",
		"client closes":   "left | 1000",
		"backend closes":  "complete | 4000",
	}},
	// The relaying member has no login.
	{sessionKind{
		name: "relay", client: runWebSocketClient, backend: runWebSocketBackend,
		accept: "ws", service: "balancer", properties: elements("kz:balancer.mode", "relay"),
		second: service("balancer", "ws://app.test:80/", "balancer", "accept-options", elements("tcp.bind", "{ip}:80")) +
			service("inner", "ws://{ip}:80/inner", "proxy", "connect", webSocketBackend, "balance", "ws://app.test:80/"),
	}, map[string]string{
		"reload":          "open",
		"upgrade":         "open",
		"remove service":  "1001 | 1001",
		"revoke address":  "1008 | 1008",
		"revoke user":     "open",
		"kick":            "1000 | 1001",
		"gradual drain":   "1001 | 1001",
		"finishing drain": "1001 after 5s | 1001 after 5s",
		"stop":            "1001 | 1001 | exit",
		"client closes":   "4000 | 4000",
		"backend closes":  "4000 | 4000",
	}},
	{sessionKind{
		name: "HTTP response", client: httpClient(acceptEvents), backend: runEventBackend,
		accept: "http", service: "http.proxy", target: httpBackend,
	}, map[string]string{
		"reload":          "open",
		"upgrade":         "open",
		"remove service":  "reset after 30s | reset after 30s",
		"revoke address":  "reset | reset",
		"revoke user":     "reset | reset",
		"kick":            "reset | reset",
		"gradual drain":   "reset after 5s | reset after 5s",
		"finishing drain": "reset after 5s | reset after 5s",
		"stop":            "reset after 30s | reset after 30s | exit after 30s",
		"client closes":   "left | reset",
		"backend closes":  "complete | FIN",
	}},
	{sessionKind{
		name: "HTTP upgrade", client: runWebSocketClient, backend: runWebSocketBackend,
		accept: "http", service: "http.proxy", target: httpBackend,
	}, map[string]string{
		"reload":          "open",
		"upgrade":         "open",
		"remove service":  "1001 | 1001",
		"revoke address":  "1008 | 1008",
		"revoke user":     "1008 | 1008",
		"kick":            "1000 | 1001",
		"gradual drain":   "1001 | 1001",
		"finishing drain": "1001 after 5s | 1001 after 5s",
		"stop":            "1001 | 1001 | exit",
		"client closes":   "4000 | 4000",
		"backend closes":  "4000 | 4000",
	}},
	{sessionKind{
		name: "emulated client", client: runEmulatedClient, backend: runWebSocketBackend,
		accept: "ws", service: "proxy", target: webSocketBackend,
	}, map[string]string{
		"reload":          "open",
		"upgrade":         "open",
		"remove service":  "1005 | 1006 after 5s",
		"revoke address":  "1005 | 1006 after 5s",
		"revoke user":     "1005 | 1001",
		"kick":            "1005 | 1001",
		"gradual drain":   "1005 | 1001",
		"finishing drain": "1005 after 5s | 1001 after 5s",
		"stop":            "1005 | 1001 | exit",
		"client closes":   "1005 | 1000",
		"backend closes":  "1005 | 4000",
	}},
	{sessionKind{
		name: "resumable WebSocket", client: runResumableClient, backend: runWebSocketBackend,
		accept: "ws", service: "proxy", target: webSocketBackend, properties: shortGrace,
	}, map[string]string{
		"reload":          "open",
		"upgrade":         "open",
		"remove service":  "1001 | 1001",
		"revoke address":  "1008 | 1008",
		"revoke user":     "1008 | 1008",
		"kick":            "1000 | 1001",
		"gradual drain":   "1001 | 1001",
		"finishing drain": "1001 after 5s | 1001 after 5s",
		"stop":            "1001 | 1001 | exit",
		"client closes":   "4000 | 4000",
		"backend closes":  "4000 | 4000",
	}},
	{sessionKind{
		name: "resumable stream", client: httpClient(acceptEvents, "Kz-Session: stream"), backend: runEventBackend,
		accept: "http", service: "http.proxy", target: httpBackend, properties: shortGrace,
	}, map[string]string{
		"reload":          "open",
		"upgrade":         "open",
		"remove service":  "truncated after 30s | reset after 30s",
		"revoke address":  "truncated | reset",
		"revoke user":     "truncated | reset",
		"kick":            "truncated | reset",
		"gradual drain":   "truncated after 5s | reset after 5s",
		"finishing drain": "truncated after 5s | reset after 5s",
		"stop":            "truncated after 30s | reset after 30s | exit after 30s",
		"client closes":   "left | reset after 5s",
		"backend closes":  "complete | FIN",
	}},
}

// The sessions are idle, so nothing is undelivered. The family sessions adds traffic and failures.
func TestLifecycleOfEachKindOfSession(t *testing.T) {
	for _, row := range lifecycles {
		for _, event := range lifecycleEvents {
			t.Run(row.name+"/"+event.name, func(t *testing.T) {
				simulate(t, func(r *rig) {
					c := r.startCell(&row.sessionKind)
					event.act(c)
					if got, want := c.outcome(event.wait), row.want[event.name]; got != want {
						r.errorf("got %q, want %q", got, want)
					}
				})
			})
		}
	}
}
