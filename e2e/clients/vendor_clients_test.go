//go:build linux

package clients

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"net/http/cookiejar"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/kzfast/kzfast/e2e/harness"
	"github.com/kzfast/kzfast/internal/testutil/vendorclient"
)

// sizes are messages at the edges of the length encodings of RFC 6455 and WSE.
func sizes() (list []vendorclient.Message) {
	for _, n := range []int{0, 1, 125, 126, 127, 128, 16383, 16384, 65535, 65536, 131072} {
		p := bytes.Repeat([]byte{'a', 0, '\n', 0x7f, 0xff, 0x80, 'z'}, n/7+1)[:n]
		list = append(list, vendorclient.Binary(p), vendorclient.Text(strings.Repeat("x", n)))
	}
	return append(list, vendorclient.Text("ABC€"), vendorclient.Text("a\x00\n\r\x7f"), vendorclient.Text("\x01\x01\x01\x02"),
		vendorclient.Text("\x01\x01\x01\x02\x09\x00"), vendorclient.Binary([]byte("\x01\x01\x01\x02\x09\x00")))
}

func closedWith(err error) int {
	var e *vendorclient.CloseError
	if errors.As(err, &e) {
		return e.Code
	}
	return 0
}

// TestVendorDirect lets both clients speak to a member's own URI.
func TestVendorDirect(t *testing.T) {
	t.Parallel()
	r := harness.NewRig(t, 1)
	r.Run(0, harness.Svc("echo", "echo", "ws", "/echo", "", "")+
		harness.Svc("lively", "echo", "ws", "/lively", "", harness.Options("ws.inactivity.timeout", "2s")))
	uri := "ws://" + r.Members[0].Addr()
	for _, kind := range harness.VendorKinds {
		t.Run(kind.String(), func(t *testing.T) {
			t.Parallel()
			s := harness.NewSteps(t)
			c := r.Vendor(t, uri+"/echo", vendorclient.Options{Kind: kind, Trace: s.Add})
			harness.Echoes(t, r.Ctx, c, sizes()...)
			if c.Emulated() {
				t.Error("fell back to WSE")
			}
			want := "native, 101, directive N, inner 101, directive N, open"
			if kind == vendorclient.Java {
				want = "preflight, preflight 200, " + want
			}
			if got := s.Verbs(); got != want {
				t.Errorf("steps\n got %s\nwant %s", got, want)
			}
			if e := c.Close(4321, "that's it"); e.Code != 4321 || e.Reason != "that's it" {
				t.Errorf("close: got %v, want the code and reason sent", e)
			}
		})
		t.Run(kind.String()+", too big", func(t *testing.T) {
			t.Parallel()
			c := r.Vendor(t, uri+"/echo", vendorclient.Options{Kind: kind})
			if err := c.Send(vendorclient.Binary(make([]byte, 131073))); err != nil {
				t.Logf("send: %v", err)
			}
			if _, err := c.Receive(r.Ctx); closedWith(err) != 1009 {
				t.Errorf("131073 bytes: got %v, want close 1009", err)
			}
		})
		t.Run(kind.String()+", promised life", func(t *testing.T) {
			t.Parallel()
			s := harness.NewSteps(t)
			c := r.Vendor(t, uri+"/lively", vendorclient.Options{Kind: kind, Trace: s.Add})
			want := []string{"x-kaazing-idle-timeout; timeout=2000"}
			if kind == vendorclient.JavaScript {
				want = append(want, "x-kaazing-ping-pong; 01010102")
			}
			if got := c.Extensions(); !slices.Equal(got, want) {
				t.Errorf("extensions %q, want %q", got, want)
			}
			// The client fails when nothing comes for 2 s, the server when
			// nothing comes back; five seconds of silence show both.
			ctx, cancel := context.WithTimeout(r.Ctx, 5*time.Second)
			defer cancel()
			if m, err := c.Receive(ctx); err != context.DeadlineExceeded {
				t.Errorf("idle: got %q, %v", m.Data, err)
			}
			harness.Echoes(t, r.Ctx, c, vendorclient.Text("alive"))
			if kind == vendorclient.JavaScript && s.Count("emulated ping") < 2 {
				t.Errorf("%d emulated pings in 5 s, want one a second", s.Count("emulated ping"))
			}
		})
	}
}

// TestVendorBalanced sends both clients through the balancer of two members,
// with and without the cookies of a browser.
func TestVendorBalanced(t *testing.T) {
	t.Parallel()
	r := harness.NewRig(t, 2)
	r.RunCluster(harness.BalancedEcho)
	r.Formed(r.Members...)
	steer := map[vendorclient.Kind]string{
		vendorclient.JavaScript: "native, 101, directive N, inner 101, redirect, native, 101, directive N, inner 101, directive N, open",
		vendorclient.Java:       "preflight, preflight 302, redirect, native, 101, directive N, inner 101, directive N, open",
	}
	for _, kind := range harness.VendorKinds {
		t.Run(kind.String(), func(t *testing.T) {
			t.Parallel()
			seen := make(map[string]int)
			for range 24 {
				s := harness.NewSteps(t)
				c := r.Vendor(t, r.URI(), vendorclient.Options{Kind: kind, Trace: s.Add})
				harness.Echoes(t, r.Ctx, c, vendorclient.Text("through"))
				if got := s.Verbs(); got != steer[kind] {
					t.Fatalf("steps\n got %s\nwant %s", got, steer[kind])
				}
				seen[c.URL()]++
				c.Close(1000, "")
			}
			for _, m := range r.Members {
				if seen[m.URI()+"?.kl=Y"] == 0 {
					t.Errorf("no client of 24 reached %s: %v", m.URI(), seen)
				}
			}
		})
	}
	t.Run("affinity", func(t *testing.T) {
		t.Parallel()
		jar, _ := cookiejar.New(nil)
		visit := func() string {
			c := r.Vendor(t, r.URI(), vendorclient.Options{Jar: jar})
			defer c.Close(1000, "")
			return c.URL()
		}
		// A browser that is back at once is sent elsewhere until its member is known
		// to take clients.
		harness.Eventually(t, harness.Patience, func() bool {
			first := visit()
			for range 10 {
				if visit() != first {
					return false
				}
			}
			return true
		}, "a browser does not come back to the member whose cookie it has")
	})
	t.Run("emulated", func(t *testing.T) {
		for _, kind := range harness.VendorKinds {
			t.Run(kind.String(), func(t *testing.T) {
				t.Parallel()
				seen := make(map[string]int)
				for range 16 {
					s := harness.NewSteps(t)
					c := r.Vendor(t, r.URI(), vendorclient.Options{Kind: kind, NoNative: true, Trace: s.Add})
					harness.Echoes(t, r.Ctx, c, vendorclient.Text("through"))
					seen[c.URL()]++
					if s.Count("create 302") != 1 || s.Count("create 201") != 1 {
						t.Fatalf("steps %s", s.Verbs())
					}
					c.Close(1000, "")
				}
				if len(seen) != 2 {
					t.Errorf("16 clients reached %v", seen)
				}
			})
		}
	})
}

// TestVendorChallenge shows who gets past an Application Basic realm, and how
// those fare who do not.
func TestVendorChallenge(t *testing.T) {
	t.Parallel()
	r := harness.NewRig(t, 2)
	r.WriteUsers()
	r.RunCluster(strings.Replace(harness.BalancedEcho, "<type>echo</type>", "<type>echo</type>"+harness.Protected, 1) + harness.Realm("Application Basic"))
	r.Formed(r.Members...)
	var asked vendorclient.Challenge
	joe := vendorclient.Basic("joe", "welcome")
	for _, kind := range harness.VendorKinds {
		for _, native := range []bool{true, false} {
			name := fmt.Sprintf("%v, native %v", kind, native)
			t.Run(name, func(t *testing.T) {
				s := harness.NewSteps(t)
				o := vendorclient.Options{Kind: kind, NoNative: !native, Trace: s.Add, Challenge: func(c vendorclient.Challenge) (string, bool) {
					asked = c
					return joe(c)
				}}
				c := r.Vendor(t, r.URI(), o)
				harness.Echoes(t, r.Ctx, c, vendorclient.Text("welcome"))
				if c.Emulated() == native {
					t.Errorf("emulated: %v", c.Emulated())
				}
				if asked.Scheme != "Basic" || asked.Params != `realm="Kaazing WebSocket Gateway Demo"` {
					t.Errorf("challenge %+v", asked)
				}
				c.Close(1000, "")
			})
			for who, handler := range map[string]func(vendorclient.Challenge) (string, bool){
				"nobody": nil, "wrong password": vendorclient.Basic("joe", "Welcome"), "without the role": vendorclient.Basic("ann", "secret"),
			} {
				t.Run(name+", "+who, func(t *testing.T) {
					s := harness.NewSteps(t)
					o := vendorclient.Options{Kind: kind, NoNative: !native, Trace: s.Add, Challenge: handler, DialContext: r.Resolver(nil)}
					c, err := vendorclient.Dial(r.Ctx, r.URI(), o)
					if err == nil {
						c.Abort()
						t.Fatal("got in")
					}
					if closedWith(err) != 1006 {
						t.Errorf("got %v, want 1006", err)
					}
					if native && s.Count("create") > 0 {
						t.Error("fell back to WSE after authentication had begun")
					}
				})
			}
		}
	}
	t.Run("plain client", func(t *testing.T) {
		m := r.Members[0]
		reply, err := harness.Ask(harness.Plain, m.Addr(), m.URI())
		if err != nil || reply.Status != 403 {
			t.Errorf("got %v, %v; want 403, for a browser could never answer the challenge", reply, err)
		}
	})
}

// TestVendorReconnect kills the member of a client: the client is told 1006
// and the application, which opens the URI it began with, is served by the
// other member.
func TestVendorReconnect(t *testing.T) {
	t.Parallel()
	for _, kind := range harness.VendorKinds {
		for _, native := range []bool{true, false} {
			t.Run(fmt.Sprintf("%v, native %v", kind, native), func(t *testing.T) {
				t.Parallel()
				r := harness.NewRig(t, 2)
				r.RunCluster(harness.BalancedEcho)
				r.Formed(r.Members...)
				jar, _ := cookiejar.New(nil)
				o := vendorclient.Options{Kind: kind, NoNative: !native, Jar: jar, Trace: harness.NewSteps(t).Add}
				if kind == vendorclient.Java {
					o.Jar = nil
				}
				c := r.Vendor(t, r.URI(), o)
				harness.Echoes(t, r.Ctx, c, vendorclient.Text("before"))
				victim := r.ByURI(strings.TrimSuffix(c.URL(), "?.kl=Y"))
				if victim == nil {
					t.Fatalf("connected to %s", c.URL())
				}
				began := time.Now()
				victim.Kill()
				ctx, cancel := context.WithTimeout(r.Ctx, harness.Patience)
				defer cancel()
				if _, err := c.Receive(ctx); closedWith(err) != 1006 {
					t.Fatalf("after kill -9: got %v, want 1006", err)
				}
				o.DialContext = r.Resolver(nil)
				again, err := vendorclient.Reopen(ctx, r.URI(), o, 50*time.Millisecond)
				if err != nil {
					t.Fatal(err)
				}
				t.Cleanup(again.Abort)
				harness.Echoes(t, r.Ctx, again, vendorclient.Text("after"))
				t.Logf("served again %.2f s after the kill", time.Since(began).Seconds())
				if got := strings.TrimSuffix(again.URL(), "?.kl=Y"); got == victim.URI() {
					t.Errorf("reconnected to the dead member")
				}
			})
		}
	}
}
