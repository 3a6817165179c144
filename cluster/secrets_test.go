package cluster

import (
	"bytes"
	"crypto/tls"
	"net"
	"testing"
	"time"

	"github.com/kzfast/kzfast/internal/testutil/testkit"
)

func TestMembersExchangeSecrets(t *testing.T) {
	const oldKey, newKey = "0123456789abcdef", "fedcba9876543210"
	a := begin(t, "127.0.0.1:0", keyed(oldKey, newKey))
	b := begin(t, "127.0.0.1:0", keyed(newKey, oldKey), seeded(a))
	testkit.Eventually(t, "two members", members(2, a, b))
	b.HandleSecrets(bytes.ToUpper)
	request := bytes.Repeat([]byte("key"), 1<<20)
	if got, err := a.AskSecret(t.Context(), b.Self().ID, request); err != nil || !bytes.Equal(got, bytes.ToUpper(request)) {
		t.Errorf("response of %d bytes, %v", len(got), err)
	}
	if _, err := b.AskSecret(t.Context(), a.Self().ID, request); err == nil {
		t.Error("a member without a handler responded")
	}
}

func TestSecretsNeedTheClusterKey(t *testing.T) {
	const key = "0123456789abcdef"
	for name, test := range map[string]struct {
		member, caller func(*Options)
		want           string
	}{
		"the same key":          {keyed(key), keyed(key), "SECRET"},
		"another key":           {keyed(key), keyed("fedcba9876543210"), ""},
		"no key":                {keyed(key), keyed(), ""},
		"a cluster without key": {keyed(), keyed(), ""},
	} {
		t.Run(name, func(t *testing.T) {
			m := begin(t, "127.0.0.1:0", test.member)
			m.HandleSecrets(bytes.ToUpper)
			o := Options{Name: m.o.Name}
			test.caller(&o)
			conn := testkit.Must(net.Dial("tcp", m.name))
			defer conn.Close()
			conn.SetDeadline(time.Now().Add(patience))
			conn.Write([]byte{secretByte})
			// The protocol names travel in the clear, so only the certificate may count.
			c := tls.Client(conn, &tls.Config{
				InsecureSkipVerify: true, NextProtos: m.calls.secrets.protocols(m.name),
				Certificates: []tls.Certificate{newCalls(&o).secrets.keys[0].cert},
			})
			writeSecret(c, []byte("secret"))
			if got, err := readSecret(c); string(got) != test.want {
				t.Errorf("response %q, %v, want %q", got, err, test.want)
			}
		})
	}
}
