//go:build linux

package timers

import (
	"fmt"
	"net"
	"time"

	"github.com/kzfast/kzfast/internal/testutil/sim/kernel"
)

// A sessionKind is a way through the gateways. The operator acts on the first member, gw1.
type sessionKind struct {
	name    string
	client  func(e *endpoint, address string)
	backend func(*endpoint, net.Conn)

	accept, service, target    string // the scheme, the type and the URI of the service at gw1
	properties, connectOptions string
	second                     string // the services of gw2, if there is one
}

// A cell is one session of a kind, and the settings that an event may change.
type cell struct {
	*rig
	*sessionKind
	client, backend endpoint
	backendProcess  *kernel.Process
	gateway         *member

	user, acceptOptions, drainMode string
	isRemoved                      bool
	began, exitedAt                time.Time
}

// startCell returns when the backend has the client's connection.
func (r *rig) startCell(kind *sessionKind) *cell {
	c := &cell{rig: r, sessionKind: kind, user: "joe", drainMode: "gradual"}
	isExpected := false // earlier connections are probes
	c.backendProcess = r.listen("backend", func(l net.Listener) {
		for conn, err := l.Accept(); err == nil; conn, err = l.Accept() {
			if isExpected {
				isExpected = false
				go kind.backend(&c.backend, conn)
			} else {
				go kind.backend(new(endpoint), conn)
			}
		}
	})
	r.SetName("app.test", r.Host("gw1"))
	if kind.second != "" {
		r.start("gw2", c.clusterXML("gw2")+kind.second)
	}
	c.gateway = r.start("gw1", c.xml())
	time.Sleep(2 * time.Second)
	isExpected = true
	go kind.client(&c.client, "app.test:80")
	time.Sleep(time.Second)
	if c.backend.close == nil || c.client.ending != "" || c.backend.ending != "" {
		r.fatalf("there is no session: client %q, backend %q", c.client.ending, c.backend.ending)
	}
	c.began = time.Now()
	return c
}

func (c *cell) clusterXML(host string) string {
	if c.service != "balancer" {
		return ""
	}
	return c.cluster(host, 2)
}

// xml returns the configuration of gw1.
func (c *cell) xml() string {
	user := elements("user", elements("name", c.user, "password", "welcome", "role-name", "USER"), "role", elements("name", "USER"))
	module := elements("type", "file", "success", "required", "options", elements("file", c.file("users.xml", elements("jaas-config", user))))
	realm := elements("name", "users", "description", "Users", "authentication",
		elements("http-challenge-scheme", "Basic", "login-modules", elements("login-module", module)))
	xml := c.clusterXML("gw1") + elements("security", elements("realm", realm)) + service("other", "ws://{ip}:81/", "echo") + settings("kz:drain.mode", c.drainMode)
	if c.isRemoved {
		return xml
	}
	accept := c.accept + "://app.test:80"
	more := []string{"properties", c.properties, "accept-options", elements("tcp.bind", "{ip}:80") + c.acceptOptions}
	if c.target != "" {
		more = append(more, "connect", c.target, "connect-options", c.connectOptions)
	}
	if c.hasLogin() {
		more = append(more, "realm-name", "users", "authorization-constraint", elements("require-role", "USER"))
	}
	return xml + service("app", accept, c.service, more...)
}

func (c *cell) hasLogin() bool { return c.accept != "tcp" && c.service != "balancer" }

func (c *cell) reload() { c.must(c.gateway.Reload(document(c.gateway.host, c.xml()))) }

// outcome waits for the ends of the session, and describes what the client and the backend have seen.
func (c *cell) outcome(wait time.Duration) string {
	for time.Since(c.began) < wait && (c.client.ending == "" || c.backend.ending == "") {
		time.Sleep(100 * time.Millisecond)
	}
	if c.client.ending == "" && c.backend.ending == "" {
		return c.tryGreetings()
	}
	text := c.describe(&c.client) + " | " + c.describe(&c.backend)
	if !c.exitedAt.IsZero() {
		text += " | exit" + c.delay(c.exitedAt)
	}
	return text
}

func (c *cell) tryGreetings() string {
	c.backendProcess.Do(c.backend.send)
	time.Sleep(time.Second)
	want := 0
	if c.client.send != nil {
		c.client.send()
		time.Sleep(time.Second)
		want = 1
	}
	if c.client.greetings != 1 || c.backend.greetings != want {
		return fmt.Sprintf("open, but %d greetings reach the client and %d the backend", c.client.greetings, c.backend.greetings)
	}
	return "open"
}

func (c *cell) describe(e *endpoint) string {
	if e.ending == "" {
		return "open"
	}
	return e.ending + c.delay(e.endedAt)
}

// delay describes the time from the event to t, in steps that are too coarse for a timer's jitter to matter.
func (c *cell) delay(t time.Time) string {
	d := t.Sub(c.began).Round(5 * time.Second)
	if d == 0 {
		return ""
	}
	return fmt.Sprint(" after ", d)
}

func (c *cell) deny(network string) {
	c.acceptOptions = elements("kz:client.deny", network)
	c.reload()
}

func (c *cell) upgrade() { c.must(c.gateway.Upgrade()) }

func (c *cell) removeService() {
	c.isRemoved = true
	c.reload()
}

func (c *cell) removeUser() {
	c.user = "ann"
	c.reload()
}

func (c *cell) kick() {
	c.must(c.gateway.Admin("POST", "/api/v1/sessions/close", map[string]any{"filter": []string{"service=app"}}, nil))
}

func (c *cell) drain(mode string) {
	c.drainMode = mode
	c.reload()
	c.gateway.mustRun("drain --force --deadline 6s")
}

func (c *cell) stop() {
	c.gateway.Terminate()
	c.exitedAt = time.Now()
}
