package rulestest

import (
	"encoding/json"
	"net/netip"
	"strings"
)

// wantAccessFields checks the host and the backend in the line of the access log that contains marker. listed is the
// backend in the list of closed sessions.
func (c *cell) wantAccessFields(marker, listed string) {
	c.t.Helper()
	hasBackend := c.service.kind == "proxy" || c.service.kind == "http.proxy"
	wantError := ""
	if c.route == throughPeer { // of the direct attempt
		wantError = "refused"
	}
	for line := range strings.Lines(c.members[0].accessLog.String()) {
		if !containsAll(line, marker, `"service":"`+c.name+`"`) {
			continue
		}
		var got struct {
			Host, BackendError string
			Backend            netip.AddrPort
		}
		err := json.Unmarshal([]byte(line), &got)
		hasHost := c.carrier != tcpStream && c.carrier != udpFlow
		if err != nil || (got.Host != "") != hasHost || got.Backend.IsValid() != hasBackend || got.BackendError != wantError {
			c.t.Errorf("want host: %v, backend: %v; got %v in %s", hasHost, hasBackend, err, line)
		}
		if hasBackend && listed != got.Backend.String() || !hasBackend && listed != "" {
			c.t.Errorf("the closed session has the backend %q, and the access log has %s", listed, line)
		}
		return
	}
	c.t.Errorf("the access log has no line of %s with %s", c.name, marker)
}
