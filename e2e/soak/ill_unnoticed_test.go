//go:build linux

package soak

import (
	"fmt"
	"testing"
	"time"

	"github.com/kzfast/kzfast/e2e/harness/illness"
)

// maxTurns is how many times its turn of the new clients a member may get for being empty.
const maxTurns = 1.5

// illUnnoticed measures the share of a member whose illness brings no verdict, and keeps it empty.
func illUnnoticed(t *testing.T, c illCell) []illFigure {
	const leastTime, leastClients = time.Minute, 240 // the bound is an average over a minute
	cluster := illness.StartCluster(t, c.Options)
	run := startIllRun(t, cluster.Site, c.rate, c.Illness.Kinds()...)
	time.Sleep(max(leastTime, leastClients*time.Second/time.Duration(c.rate)))
	if cluster.Avoiding() > 0 {
		t.Fatal("the illness was noticed, so the cell does not measure the bound")
	}
	figure, turns := turnsFigure(run.traffic.Stop().Since(run.fellIll), c.Size)
	figure.goal, figure.isKept = fmt.Sprint(maxTurns, " times"), turns <= maxTurns
	return []illFigure{figure}
}

func illUnnoticedHAProxy(t *testing.T, c illCell) []illFigure {
	run := startIllRun(t, illness.StartHAProxy(t, c.Options), c.rate, illness.Ordinary)
	figure, _ := turnsFigure(run.sampleAfterGrace(c.rate), c.Size)
	return []illFigure{figure}
}

// turnsFigure returns how many times its turn of the visits the ill member has got.
func turnsFigure(visits illness.Visits, members int) (_ illFigure, turns float64) {
	met := len(visits.Where(illness.Visit.HasMetIllness))
	turns = float64(met*members) / float64(len(visits))
	return illFigure{what: "gets of its turn", figure: fmt.Sprintf("%.2f times (%d of %d)", turns, met, len(visits))}, turns
}
