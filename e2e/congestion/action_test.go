//go:build linux

package congestion

import (
	"bytes"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/kzfast/kzfast/e2e/harness"
)

// An action is what an operator does to a gateway while scripts run.
type action string

const (
	noAction action = "none"
	drain    action = "drain"
	sigterm  action = "sigterm"
	kick     action = "kick"
	revoke   action = "revoke" // a reload removes the user
	reload   action = "reload"
	upgrade  action = "upgrade" // a reload that re-executes
)

// The login of [harness.Rig.WriteUsers].
const user, password = "joe", "welcome"

const drainDeadline = 2 * time.Second

func (a action) isGraceful() bool   { return a == drain || a == sigterm }
func (a action) isRevocation() bool { return a == kick || a == revoke }
func (a action) closes() bool       { return a.isGraceful() || a.isRevocation() }

// shutdownTimeout is kz:drain.timeout. The longer one leaves every script enough time on an idle machine.
func (d deployment) shutdownTimeout() time.Duration {
	if d.action == sigterm && d.isAbrupt {
		return 2 * time.Second
	}
	return 8 * time.Second
}

func (d deployment) drainMode() string {
	if d.action == drain && d.isAbrupt {
		return "finish"
	}
	return "gradual"
}

// act carries out the site's action.
func (s *site) act() {
	m := s.Members[0]
	if s.actsOnBack {
		m = s.Members[1]
	}
	switch s.action {
	case drain:
		m.Operate(m.Runs(), "drain", "--force", "--deadline", drainDeadline.String())
	case sigterm:
		m.Terminate()
	case kick:
		if out, err := m.Try("kick", "--yes", "service^=s"); err != nil && !strings.Contains(out, "no session") {
			s.T.Errorf("kick: %v: %s", err, out)
		}
	case revoke:
		file := filepath.Join(s.Dir, "jaas-config.xml")
		if err := os.WriteFile(file, bytes.ReplaceAll(harness.ReadFile(s.T, file), []byte(user), []byte("nobody")), 0o600); err != nil {
			s.T.Fatal(err)
		}
		m.Reload()
	case upgrade:
		m.ReplaceProgram()
		m.Reload()
	case reload:
		m.Reload()
	}
}
