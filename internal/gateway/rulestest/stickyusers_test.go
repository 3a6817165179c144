package rulestest

import (
	"fmt"
	"strings"
	"testing"
)

func TestStickyUsersOnEveryPath(t *testing.T) {
	t.Parallel()
	for name, check := range map[string]func(*cookieCell){
		"backup": returnsFromBackup, "blue-green": staysAtWeightZero, "promoted": settlesOnPromotedBackup,
		"dropped": staysAfterDroppedConnection, "comma": keepsCookieBehindComma,
	} {
		for _, path := range cookiePaths {
			t.Run(name+"/"+path.name, func(t *testing.T) {
				t.Parallel()
				check(newCookieCell(t, path))
			})
		}
	}
}

func weighted(weights string) string {
	return ownCookie + element("kz:connect.weights", weights) + element("kz:connect.drain.sessions", "move")
}

// steer drains or undrains a backend.
func (c *cookieCell) steer(action, backend string) {
	c.call("POST", "/api/v1/backends/"+action, fmt.Sprintf(`{"backEnd":"%s://%s"}`, c.path.connect, backend))
}

// pinToBackup returns the backup and the cookie of a user whose primary, the first backend, is drained.
func (c *cookieCell) pinToBackup() (backup, header string) {
	c.t.Helper()
	c.start(weighted("1,0,0"))
	primary, header := c.pin()
	c.steer("drain", primary)
	backup, header = c.pin(header)
	c.wantPinned(backup, header)
	return backup, header
}

func returnsFromBackup(c *cookieCell) {
	_, header := c.pinToBackup()
	c.steer("undrain", c.backends[0])
	backend, header := c.pin(header)
	if backend != c.backends[0] {
		c.t.Fatalf("the user is at %s, want the primary", backend)
	}
	c.wantPinned(backend, header)
}

func staysAtWeightZero(c *cookieCell) {
	c.start(weighted("1,0,0"))
	blue, header := c.pin()
	c.reload(c.service(weighted("0,1,0")))
	c.wantPinned(blue, header)
}

func settlesOnPromotedBackup(c *cookieCell) {
	backup, header := c.pinToBackup()
	c.reload(c.service(weighted("1,1,1")))
	c.steer("undrain", c.backends[0])
	_, header = c.pin(header)
	c.reload(c.service(weighted("1,0,0")))
	c.wantPinned(backup, header)
}

func staysAfterDroppedConnection(c *cookieCell) {
	if c.path.connect == "tcp" { // A TCP backend has no handshake to drop.
		return
	}
	c.start(ownCookie)
	backend, header := c.pin()
	c.drops.Store(1)
	c.wantPinned(backend, header)
	if c.drops.Load() > 0 {
		c.t.Error("the backend has dropped no connection")
	}
}

func keepsCookieBehindComma(c *cookieCell) {
	c.start(ownCookie)
	backend, header := c.pin()
	own := strings.TrimPrefix(header, "Cookie: ")
	for sent, want := range map[string]string{own + ", session=joe": "route=, session=joe", "session=joe, " + own: "session=joe"} {
		if c.path.kind == "proxy" && c.path.connectOptions != forwardsRequest {
			want = ""
		}
		if g := c.visit("Cookie: " + sent); g.backend != backend || g.cookies != nil || g.forwarded != want {
			c.t.Errorf("%s: %s got %q and set %q, want %q at %s", sent, g.backend, g.forwarded, g.cookies, want, backend)
		}
	}
}

func TestSessionOfABackupEndsWhenAPrimaryIsBack(t *testing.T) {
	t.Parallel()
	for _, path := range []cookiePath{pagePath, socketPath} {
		c := newCookieCell(t, path)
		c.start(hashesBy("session-cookie:sid") + element("kz:connect.weights", "1,0,0"))
		c.steer("drain", c.backends[0])
		first := c.visit("Set-Me: sid=1")
		header := "Cookie: " + strings.Join(first.cookies, "; ")
		c.wantPinned(first.backend, header)
		c.steer("undrain", c.backends[0])
		if g := c.visit(header); g.backend != c.backends[0] {
			t.Errorf("%s: the user is at %s, want the primary", path.name, g.backend)
		}
	}
}

func TestDrainSaysHowManyStickyUsersStay(t *testing.T) {
	t.Parallel()
	for _, path := range []cookiePath{pagePath, socketPath} {
		c := newCookieCell(t, path)
		c.start(element("kz:connect.cookie", "route") + element("kz:connect.drain.sessions", "keep"))
		c.wantPinned(c.pin())
		for i, want := range []string{"sticky users (about 1 in the last 10 minutes) stay; a deadline", "sticky users (about 0 "} {
			if got := c.call("POST", "/api/v1/backends/drain", `{"backEnd":"`+c.backends[i]+`"}`); !strings.Contains(got, want) {
				t.Errorf("%s: the drain says %s, want %q", path.name, got, want)
			}
		}
	}
}
