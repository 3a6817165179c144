package cluster

import (
	"bufio"
	"context"
	"crypto/tls"
	"errors"
	"io"
	"net"
	"strings"
	"testing"
	"time"

	"github.com/kzfast/kzfast/internal/testutil/testkit"
)

// answer has n say to each caller who it is, whether it trusts the caller, and what it
// was told.
func answer(t *testing.T, n *realNode) {
	t.Helper()
	l := n.Calls()
	go func() {
		for {
			c, err := l.Accept()
			if err != nil {
				return
			}
			go func() {
				defer c.Close()
				line, _ := bufio.NewReader(c).ReadString('\n')
				trust := "stranger? "
				if c.(*Call).Private() {
					trust = "member "
				}
				io.WriteString(c, n.Self().ID+" to "+trust+line)
			}()
		}
	}()
}

func ask(n *realNode, to Member, line string) (string, error) {
	ctx, cancel := context.WithTimeout(context.Background(), patience)
	defer cancel()
	c, err := n.Dial(ctx, to.ID)
	if err != nil {
		return "", err
	}
	defer c.Close()
	c.SetDeadline(time.Now().Add(patience))
	io.WriteString(c, line+"\n")
	b, err := io.ReadAll(c)
	return strings.TrimSpace(string(b)), err
}

func TestMembersCallEachOther(t *testing.T) {
	const k1, k2, k3 = "0123456789abcdef", "fedcba9876543210", "another-key-of-32-bytes-in-a-row"
	for _, tt := range []struct {
		name  string
		a, b  func(*Options)
		trust string
	}{
		{"one key", keyed(k1), keyed(k1), "member"},
		{"the new key is here first", keyed(k1, k2), keyed(k1), "member"},
		{"each has its own first", keyed(k2, k1), keyed(k1, k2), "member"},
		{"no key", keyed(), keyed(), "stranger?"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			a := begin(t, "127.0.0.4:0", tt.a)
			b := begin(t, "127.0.0.5:0", tt.b, seeded(a))
			testkit.Eventually(t, "two members", members(2, a, b))
			answer(t, a)
			answer(t, b)
			for _, pair := range [][2]*realNode{{a, b}, {b, a}} {
				got, err := ask(pair[0], pair[1].Self(), "hello")
				if want := pair[1].Self().ID + " to " + tt.trust + " hello"; got != want || err != nil {
					t.Errorf("answer %q, %v, want %q", got, err, want)
				}
			}
			if _, err := a.Dial(context.Background(), "tcp://127.0.0.9:1"); err == nil || !strings.Contains(err.Error(), "online") {
				t.Errorf("call to nobody: %v", err)
			}
			c, err := a.Dial(context.Background(), b.Self().ID)
			if err != nil {
				t.Fatal(err)
			}
			b.Shutdown()
			if _, err := io.Copy(io.Discard, c); err != nil && !errors.Is(err, net.ErrClosed) && !strings.Contains(err.Error(), "reset") {
				t.Errorf("call at the end of the other member: %v", err)
			}
			c.Close()
			if _, err := b.Calls().Accept(); !errors.Is(err, net.ErrClosed) {
				t.Errorf("accept after shutdown: %v", err)
			}
		})
	}
}

// Who has no key of the cluster cannot call, and a call to one member cannot be led to
// another.
func TestCallsAreRefused(t *testing.T) {
	const k1, k2 = "0123456789abcdef", "fedcba9876543210"
	a := begin(t, "127.0.0.4:0", keyed(k1))
	b := begin(t, "127.0.0.5:0", keyed(k1), seeded(a))
	testkit.Eventually(t, "two members", members(2, a, b))
	answer(t, a)

	other := b.o
	other.Keys = [][]byte{[]byte(k2)}
	own := b.calls
	b.calls = newCalls(&other)
	if got, err := ask(b, a.Self(), "hello"); err == nil || !strings.Contains(err.Error(), "none of our cluster keys") {
		t.Errorf("with another key: %q, %v", got, err)
	}
	b.calls = own

	dial := func(conf *tls.Config) error {
		c, err := net.Dial("tcp4", a.Self().Addr.String())
		if err != nil {
			t.Fatal(err)
		}
		defer c.Close()
		c.SetDeadline(time.Now().Add(patience))
		c.Write([]byte{callByte})
		s := tls.Client(c, conf)
		if err := s.Handshake(); err != nil {
			return err
		}
		_, err = io.ReadFull(s, make([]byte, 1)) // the caller's certificate is judged by now
		return err
	}
	if err := dial(own.clientConfig(nameOf(b.Self().Addr))); err == nil || !strings.Contains(err.Error(), "no application protocol") {
		t.Errorf("call that is meant for another member: %v", err)
	}
	// A stranger may have overheard the protocol's name, and shows a key of his own.
	forged := own.clientConfig(nameOf(a.Self().Addr))
	forged.VerifyConnection = nil
	forged.GetClientCertificate = func(*tls.CertificateRequestInfo) (*tls.Certificate, error) {
		return &newCalls(&other).keys[0].cert, nil
	}
	if err := dial(forged); err == nil || !strings.Contains(err.Error(), "bad certificate") {
		t.Errorf("caller with a key of its own: %v", err)
	}
	testkit.Eventually(t, "strangers' places given back", func() bool {
		a.mux.mu.Lock()
		defer a.mux.mu.Unlock()
		return a.mux.total == 0 && len(a.calls.places) == 0
	})
}
