//go:build linux

package hosts

import (
	"encoding/binary"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"testing"
	"time"

	"github.com/kzfast/kzfast/e2e/harness"
	"github.com/kzfast/kzfast/internal/admin/api"
)

// toleratedSkew is within the five minutes that docs/security.md allows.
const toleratedSkew = 4 * time.Minute

var clockHarms = []harm{
	{"ahead", skewed(toleratedSkew), nil},
	{"behind", skewed(-toleratedSkew), nil},
	{"step-forward", stepped(toleratedSkew), nil},
	{"step-back", stepped(-toleratedSkew), nil},
	{"far-ahead", corrected(20 * time.Minute), nil},
	{"far-behind", corrected(-20 * time.Minute), nil},
	{"reboot-in-the-past", rebootInThePast, nil},
}

//ci:slow
func TestHostsClocks(t *testing.T) {
	t.Parallel()
	if runtime.GOARCH != "amd64" {
		t.Skip("the adjustable clock needs amd64")
	}
	var clock []harness.Change
	for _, file := range []string{"clock.go", "clock_amd64.s"} {
		clock = append(clock, harness.Change{File: "cmd/kzfast/test" + file, After: string(harness.ReadFile(t, "hosts/testdata/"+file))})
	}
	adjustable := harness.LaterRelease(t, "9.0.0-clock", clock...)
	runCells(t, selected(t, clockHarms, "far-ahead.multicast.gw1", "step-back.names.gw2"), func(t *testing.T, p position) {
		c := p.newCell(t, programs{victim: adjustable, partner: adjustable, author: harness.Kzfast(t)})
		for _, h := range c.hosts {
			h.env = []string{"TEST_CLOCK_FILE=" + filepath.Join(h.dir, "clock")}
			h.setClock(0)
		}
		c.addCredentialServices()
		if err := c.play(p.harm.script); err != nil {
			t.Error(err)
		}
	})
}

// setClock puts the host's wall clock ahead of the true time by offset, at once.
func (h *host) setClock(offset time.Duration) {
	f, err := os.OpenFile(filepath.Join(h.dir, "clock"), os.O_WRONLY|os.O_CREATE, 0o600) // it is mapped, so it must not shrink
	h.c.must(err)
	defer f.Close()
	h.c.must(binary.Write(f, binary.NativeEndian, int64(offset/time.Second)))
}

// wantSkew requires the partner to measure the victim's offset, and doctor to report it.
func (c *cell) wantSkew(offset time.Duration) {
	c.require("skew", poll(c.limit, func() error {
		var cluster api.Cluster
		err := c.partner.query("cluster", &cluster)
		for _, m := range cluster.Members {
			if got := time.Duration(m.Skew) * time.Second; !m.Self && got.Round(time.Minute) != offset {
				return fmt.Errorf("got %v, want %v", got, offset)
			}
		}
		return err
	}))
	for _, h := range c.hosts {
		h.wantDiagnosis(`^clock`)
	}
}

func skewed(offset time.Duration) func(*cell) {
	return func(c *cell) {
		c.victim.setClock(offset)
		c.start()
		c.wantWhole()
		c.wantSkew(offset)
		c.wantCookiesHonored(c.collectCookies())
		c.wantOutsiderRefused()
		c.wantTokensJudgedAt(offset)
	}
}

func stepped(offset time.Duration) func(*cell) {
	return func(c *cell) {
		c.form()
		earlier := c.collectCookies()
		c.victim.setClock(offset)
		c.wantWhole()
		c.wantSkew(offset)
		c.wantCookiesHonored(earlier)
		c.wantCookiesHonored(c.collectCookies())
		c.wantTokensJudgedAt(offset)
		c.victim.setClock(0)
		c.wantHealed(0)
	}
}

// corrected starts a member with a clock that is too wrong for vouchers, until NTP steps it.
func corrected(offset time.Duration) func(*cell) {
	return func(c *cell) {
		c.victim.setClock(offset)
		c.start()
		c.wantWhole()
		c.addBystanders()
		c.wantSkew(offset)
		c.wantOutsiderRefused()
		c.victim.setClock(0)
		c.wantCookiesHonored(c.collectCookies())
		c.wantTokensJudgedAt(0)
		c.wantHealed(0)
	}
}

// rebootInThePast makes the victim's new process look older than the one that has crashed.
func rebootInThePast(c *cell) {
	c.form()
	earlier := c.collectCookies()
	c.dropBystander(c.victim)
	c.victim.process.Kill()
	c.victim.setClock(-toleratedSkew)
	c.victim.start()
	c.wantWhole()
	c.wantCookiesHonored(earlier)
	c.wantBystanders()
}
