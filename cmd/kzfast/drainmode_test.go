//go:build linux

package main

import (
	"net"
	"strings"
	"testing"
	"time"

	"github.com/kzfast/kzfast/internal/testutil/freeport"
	"github.com/kzfast/kzfast/internal/testutil/testkit"
)

// startEcho runs a TCP echo service with these options of kz:gateway, and returns its address.
func (s *shell) startEcho(options string) string {
	addr := freeport.At(s.t, "127.0.0.1")
	s.start(`<gateway-config xmlns:kz="urn:kzfast:config:1"><kz:gateway>`+options+`</kz:gateway>
<service><name>echo</name><accept>tcp://`+addr+`</accept><type>echo</type></service></gateway-config>`, "run", "--config", "-")
	return addr
}

func TestVariableSetsTheDrainMode(t *testing.T) {
	testkit.Slow(t)
	t.Parallel()
	const gradual, finish = "its sessions are closed after 1m0s", "its clients move or finish"
	for _, tt := range []struct{ env, options, want string }{
		{"", "", finish},
		{"KZFAST_DRAIN_MODE=finish", "<kz:drain.mode>gradual</kz:drain.mode>", gradual},
		{"KZFAST_DRAIN_MODE=gradual", "", gradual},
	} {
		s := newShell(t, strings.Fields(tt.env)...)
		s.startEcho(tt.options)
		s.expect(0, tt.want, "drain", "--force", "--deadline", "1m")
	}
	s := newBareSite(t, "KZFAST_DRAIN_MODE=soon")
	s.configure("")
	s.expect(exitFailed, "KZFAST_DRAIN_MODE", "check", "site.xml")
}

// A long linger keeps the session open past the deadline. Scripts stop the member when a gradual drain returns.
func TestOnlyADrainThatLetsCallsFinishReturnsWithSessionsLeft(t *testing.T) {
	testkit.Slow(t)
	t.Parallel()
	for mode, tt := range map[string]struct{ linger, want string }{
		"gradual": {"8 s", "has no sessions left"},
		"finish":  {"1 min", "the deadline has passed"},
	} {
		t.Run(mode, func(t *testing.T) {
			t.Parallel()
			s := newShell(t)
			c, err := net.Dial("tcp", s.startEcho("<kz:drain.linger>"+tt.linger+"</kz:drain.linger><kz:drain.mode>"+mode+"</kz:drain.mode>"))
			if err != nil {
				t.Fatal(err)
			}
			defer c.Close()
			eventually(t, "the session is listed", func() bool { return strings.Contains(s.expect(0, "", "sessions"), c.LocalAddr().String()) })
			s.expect(0, tt.want, "drain", "--force", "--wait", "--deadline", "1ms")
		})
	}
}

func TestDrainWaitsForTheLingerOfAnEmptyMember(t *testing.T) {
	t.Parallel()
	s := newShell(t)
	s.startEcho("<kz:drain.linger>1 s</kz:drain.linger><kz:drain.mode>finish</kz:drain.mode>")
	began := time.Now()
	if s.expect(0, "has no sessions left", "drain", "--force", "--wait"); time.Since(began) < time.Second {
		t.Errorf("returned after %v", time.Since(began))
	}
}
