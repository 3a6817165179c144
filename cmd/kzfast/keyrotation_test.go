//go:build linux

package main

import (
	"fmt"
	"strings"
	"testing"

	"github.com/kzfast/kzfast/client"
	"github.com/kzfast/kzfast/conf"
	"github.com/kzfast/kzfast/internal/testutil/freeport"
	"github.com/kzfast/kzfast/internal/testutil/testkit"
)

func TestClusterKeyIsRotatedByThreeReloads(t *testing.T) {
	testkit.Slow(t)
	t.Parallel()
	s, seed := newShell(t), freeport.At(t, "127.0.0.1")
	s.expect(0, "'kzfast reload --member all' after each step", "keys", "--help")
	start := func(name, gossip string) (uri string) {
		uri = "ws://" + freeport.At(t, "127.0.0.1") + "/echo"
		s.write(name+".xml", fmt.Sprintf(`<gateway-config xmlns:kz="urn:kzfast:config:1">
<cluster><name>c</name><accept>tcp://%s</accept><connect>tcp://%s</connect><kz:key-file>cluster.key</kz:key-file></cluster>
<service><name>echo</name><accept>%s</accept><type>echo</type></service></gateway-config>`, gossip, seed, uri))
		p, _ := s.start("", "run", "--config", name+".xml")
		p.discardLog()
		return uri
	}
	awaitMembers := func(n int) {
		t.Helper()
		testkit.Eventually(t, fmt.Sprint(n, " linked members"), func() bool {
			said := s.expect(0, "", "members", "--config", "a.xml", "--format", "json")
			return strings.Count(strings.ReplaceAll(said, " ", ""), `"linked":true`) == n
		})
	}
	oldKey, newKey := string(conf.NewKeyFile()), string(conf.NewKeyFile())
	s.write("cluster.key", oldKey)
	var clients []*client.Conn
	for _, uri := range []string{start("a", seed), start("b", freeport.At(t, "127.0.0.1"))} {
		c, err := client.Dial(t.Context(), uri, client.Options{AnswerTimeout: testkit.Patience, HandshakeTimeout: testkit.Patience})
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = c.Close(closeNormal, "") })
		clients = append(clients, c)
	}
	awaitMembers(2)

	for step, keys := range []string{oldKey + newKey, newKey + oldKey, newKey} {
		s.write("cluster.key", keys)
		if said := s.expect(0, "", "reload", "--member", "all", "--config", "a.xml"); strings.Count(said, "1 connection kept, none closed") != 2 {
			t.Fatalf("step %d:\n%s", step+1, said)
		}
		for _, c := range clients {
			if err := c.Write(t.Context(), client.Message{Data: []byte("hello")}); err != nil {
				t.Fatal(err)
			}
			if m, err := c.Read(t.Context()); err != nil || string(m.Data) != "hello" {
				t.Fatalf("step %d: got %q, %v", step+1, m.Data, err)
			}
		}
	}
	if events := s.expect(0, "config.reloaded", "events", "--config", "a.xml", "--format", "json"); strings.Contains(events, "cluster.member_down") {
		t.Errorf("a member was lost:\n%s", events)
	}
	start("c", freeport.At(t, "127.0.0.1")) // It has only the new key.
	awaitMembers(3)
}
