package gateway

import (
	"context"
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/kzfast/kzfast/internal/testutil/freeport"
	"github.com/kzfast/kzfast/internal/testutil/testkit"
	"github.com/kzfast/kzfast/internal/testutil/vendorclient"
)

func openPage(t *testing.T, uri string) *vendorclient.Page {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), patience)
	defer cancel()
	c, err := vendorclient.Dial(ctx, uri, vendorclient.Options{Challenge: vendorclient.Basic("admin", "welcome")})
	if err != nil {
		t.Fatalf("%s: %v", uri, err)
	}
	t.Cleanup(c.Abort)
	return vendorclient.NewPage(t, c)
}

// KAAZING Gateway's page logs in to one member of a cluster without a key, reads all it needs,
// finds the other member, and hears of what changes.
func TestOldCommandCenter(t *testing.T) {
	testkit.Slow(t)
	const one, two = "127.0.0.91", "127.0.0.92"
	s := newStage(t)
	if err := os.WriteFile(s.users, []byte(`<jaas-config xmlns="http://xmlns.kaazing.com/jaas-config/centurion">
<user><name>admin</name><password>welcome</password><role-name>ADMINISTRATOR</role-name></user><role><name>ADMINISTRATOR</name></role></jaas-config>`), 0o600); err != nil {
		t.Fatal(err)
	}
	port, gossip := freeport.New(t), freeport.New(t)
	body := func(ip string, seeds ...string) string {
		return clusterOf(ip, gossip, "", seeds...) + balanced(ip, port, "echo") +
			fmt.Sprintf(`<service><name>SNMP Management</name><accept>ws://%s:%d/snmp</accept><type>management.snmp</type><realm-name>demo</realm-name>`+
				`<authorization-constraint><require-role>ADMINISTRATOR</require-role></authorization-constraint></service>`, ip, port) +
			s.realm("Application Basic", "")
	}
	var book testkit.Log
	startWith(t, &book, body(one))
	if !strings.Contains(book.String(), "passwords may reach strangers") {
		t.Error("nobody is warned that the page sends passwords to any member")
	}
	start(t, body(two, hostPort(one, gossip)))
	home := fmt.Sprintf("ws://%s:%d/snmp", one, port)
	p := openPage(t, home)
	var managed map[string][]string
	eventually(t, "both members are managed", func() bool {
		managed = p.Managed()
		return len(managed) == 2
	})
	p.LogIn(os.Getpid())
	c := mustEcho(t, one, fmt.Sprintf("ws://%s:%d/echo", one, port))
	p.CloseNext()
	closed(t, c)
	const echo = "3.1.2.1.2"
	for _, c := range [][2]int{{2, 0}, {3, 1}} { // stop, start
		p.Ask(vendorclient.SNMPSet, c[0], echo)
		if state := p.Get(echo)[echo]; state != c[1] {
			t.Errorf("after SET %d the service is in state %v", c[0], state)
		}
	}
	p.HearSummaries()
	for _, uris := range managed {
		if len(uris) != 1 {
			t.Fatalf("managed at %v", managed)
		}
		if uris[0] != home {
			openPage(t, uris[0]).LogIn(os.Getpid())
		}
	}
}
