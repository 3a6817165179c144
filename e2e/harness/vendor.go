//go:build linux

package harness

import (
	"bytes"
	"context"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/kzfast/kzfast/internal/testutil/integrity"
	"github.com/kzfast/kzfast/internal/testutil/vendorclient"
)

var VendorKinds = []vendorclient.Kind{vendorclient.JavaScript, vendorclient.Java}

// steps collects what a vendor client did, and logs it when the test fails.
type steps struct {
	mu   sync.Mutex
	list []string
}

func NewSteps(t *testing.T) *steps {
	s := new(steps)
	t.Cleanup(func() {
		if t.Failed() {
			t.Logf("steps of the client:\n  %s", strings.Join(s.all(), "\n  "))
		}
	})
	return s
}

func (s *steps) Add(step string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.list = append(s.list, step)
}

func (s *steps) all() []string {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Clone(s.list)
}

func (s *steps) Count(part string) (n int) {
	for _, l := range s.all() {
		if strings.Contains(l, part) {
			n++
		}
	}
	return n
}

// Verbs are the first two words of each step, without URIs.
func (s *steps) Verbs() string {
	var b []string
	for _, l := range s.all() {
		words := strings.Fields(l)
		if len(words) > 1 && !strings.Contains(words[1], "/") {
			words = words[:2]
		} else {
			words = words[:1]
		}
		b = append(b, strings.Join(words, " "))
	}
	return strings.Join(b, ", ")
}

func (r *Rig) Vendor(t *testing.T, uri string, o vendorclient.Options) *vendorclient.Conn {
	t.Helper()
	if o.DialContext == nil {
		o.DialContext = r.Resolver(nil)
	}
	c, err := vendorclient.Dial(r.Ctx, uri, o)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(c.Abort)
	return c
}

// Echoes sends messages and wants each back as it was.
func Echoes(t *testing.T, ctx context.Context, c *vendorclient.Conn, messages ...vendorclient.Message) {
	t.Helper()
	ctx, cancel := context.WithTimeout(ctx, Patience)
	defer cancel()
	for _, m := range messages {
		if err := c.Send(m); err != nil {
			t.Fatalf("send %d bytes: %v", len(m.Data), err)
		}
		got, err := c.Receive(ctx)
		if err != nil {
			t.Fatalf("echo of %d bytes: %v", len(m.Data), err)
		}
		if got.Text != m.Text || !bytes.Equal(got.Data, m.Data) {
			t.Fatalf(integrity.Marker+"echo: got %.40q (text %v, %d bytes), want %.40q (text %v, %d bytes)",
				got.Data, got.Text, len(got.Data), m.Data, m.Text, len(m.Data))
		}
	}
}

// BalancedEcho is an echo service behind a balancer, on each of the members.
const BalancedEcho = `<service><name>echo balancer</name><accept>ws://{balancer}/echo</accept><type>balancer</type>
	<accept-options><ws.bind>{ip}:{port}</ws.bind></accept-options></service>
<service><name>echo</name><accept>ws://{ip}:{port}/echo</accept><balance>ws://{balancer}/echo</balance><type>echo</type></service>
`

// WriteUsers puts a user file beside the members' configurations.
func (r *Rig) WriteUsers() {
	r.T.Helper()
	const users = `<?xml version="1.0" encoding="UTF-8"?>
<jaas-config xmlns="http://xmlns.kaazing.com/jaas-config/centurion">
  <user><name>joe</name><password>welcome</password><role-name>AUTHORIZED</role-name></user>
  <user><name>ann</name><password>secret</password></user>
  <role><name>AUTHORIZED</name><description>may use the service</description></role>
</jaas-config>
`
	if err := os.WriteFile(filepath.Join(r.Dir, "jaas-config.xml"), []byte(users), 0o600); err != nil {
		r.T.Fatal(err)
	}
}

// Realm is a realm of the users of writeUsers.
func Realm(scheme string) string {
	return `<security><realm><name>demo</name><description>Kaazing WebSocket Gateway Demo</description><authentication>
	<http-challenge-scheme>` + scheme + `</http-challenge-scheme><login-modules><login-module><type>file</type><success>required</success>
	<options><file>jaas-config.xml</file></options></login-module></login-modules></authentication></realm></security>
`
}

const Protected = `<realm-name>demo</realm-name><authorization-constraint><require-role>AUTHORIZED</require-role></authorization-constraint>`

// Box puts a middlebox in front of every member of the rig and answers the
// detour for its resolver. Each connection is the box's.
func (r *Rig) Box(t *testing.T, handle func(client net.Conn, member string)) func(addr string) string {
	t.Helper()
	detour := make(map[string]string)
	for _, m := range r.Members {
		addr := m.Addr()
		detour[addr] = NewServer(t, r.Network+".250", func(c net.Conn) {
			defer c.Close()
			handle(c, addr)
		}).Addr
	}
	return func(addr string) string {
		if to := detour[addr]; to != "" {
			return to
		}
		return addr
	}
}
