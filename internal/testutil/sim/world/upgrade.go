//go:build linux

package world

import (
	"cmp"
	"context"
	"encoding/json"
	"time"

	"github.com/kzfast/kzfast/conf"
	"github.com/kzfast/kzfast/internal/gateway"
	"github.com/kzfast/kzfast/internal/gateway/reload/dryrun"
	"github.com/kzfast/kzfast/internal/gateway/reload/upgrade"
)

// Upgrade takes a snapshot, and restores it in a new process that inherits the descriptors. An error means that the upgrade
// was refused, and the old process goes on. If the new process cannot start, the world ends with a finding.
func (g *Gateway) Upgrade() error {
	defer g.begin("upgrades")()
	return g.upgrade()
}

func (g *Gateway) upgrade() error {
	next, err := g.rehearse()
	if err != nil {
		return err
	}
	var snapshot []byte
	err = do(g.process, func() error {
		if err := g.running.CheckUpgrade(next); err != nil {
			return err
		}
		return g.running.Upgrade(context.Background(), g.reloads, next, func(state []byte, files []int) error {
			snapshot, g.process = state, g.process.Exec(files)
			select {}
		})
	})
	if snapshot == nil {
		return err
	}
	time.Sleep(execTime)
	if err = do(g.process, func() error { return g.resume(snapshot) }); err != nil && !g.process.HasExited() {
		g.world.Fatalf("upgrade", "the new process of %s does not start: %v", g.process.Name, err)
	}
	return err
}

// rehearse builds the next gateway in a process of its own, which reports in JSON as the real one does.
func (g *Gateway) rehearse() (*dryrun.Plan, error) {
	p := g.process.Host.Start("rehearsal", nil)
	defer p.Kill()
	next := new(dryrun.Plan)
	return next, do(p, func() error {
		cfg, err := g.load(conf.Options{Files: make(conf.Files)})
		if err != nil {
			return err
		}
		plan, err := gateway.PlanUpgrade(cfg, version)
		if err != nil {
			return err
		}
		text, err := json.Marshal(plan)
		return cmp.Or(err, json.Unmarshal(text, next))
	})
}

func (g *Gateway) resume(encoded []byte) error {
	summary, err := upgrade.Summarize(encoded, false, version)
	if err != nil {
		return err
	}
	var reading conf.Options
	reading.Inherit(summary.Config)
	return g.start(reading, encoded)
}
