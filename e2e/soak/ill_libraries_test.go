//go:build linux

package soak

import (
	"slices"
	"testing"
	"time"

	"github.com/kzfast/kzfast/e2e/harness"
	"github.com/kzfast/kzfast/e2e/harness/illness"
)

const (
	clientsPerLibrary = 3
	// maxLateAttempts is how many attempts a client with affinity may need once the verdict is illness.StayTime old.
	maxLateAttempts = 2
	// longestBackoff is the longest wait of our libraries between two attempts.
	longestBackoff = 30 * time.Second
)

type illLibrary struct {
	name    string
	program illness.Library
}

// illLibraries are the Go client and kzfast.js of the latest release and of the working tree.
type illLibraries []illLibrary

func buildIllLibraries(t *testing.T) (libraries illLibraries) {
	add := func(name, root string) {
		libraries = append(libraries, illLibrary{"go-" + name, illness.GoLibrary(t, name, root)}, illLibrary{"js-" + name, illness.JSLibrary(t, root)})
	}
	add(harness.Latest.Commit, harness.Latest.Source(t))
	add("tree", "..")
	return libraries
}

// run connects clients of every library to the member, which then falls ill and disconnects them. A library whose redirects fail
// asks to be relayed instead, so it can get in at an unreachable member.
func (libraries illLibraries) run(t *testing.T, c illCell) []illFigure {
	cluster := illness.StartCluster(t, c.Options)
	var groups []*illness.LibraryClients
	cluster.Pin(illness.Ill, func() { groups = libraries.connect(t, cluster) })
	fellIll := time.Now()
	cluster.SetIll(true)
	cluster.DisconnectIllMember()
	cluster.StartTraffic(c.rate, c.Illness.Kinds()...)
	released := awaitIllVerdict(t, cluster).Add(illness.StayTime)

	isLate := func(h illness.History) bool { return !h.IsServed || h.AttemptsSince(released) > maxLateAttempts }
	isUndecided := func(h illness.History) bool { return !h.IsServed && h.AttemptsSince(released) <= maxLateAttempts }
	var all []illness.History
	var details []illFigure
	deadline := released.Add((maxLateAttempts + 1) * longestBackoff)
	for i, g := range groups {
		harness.Holds(time.Until(deadline), func() bool { return !slices.ContainsFunc(g.Histories(fellIll), isUndecided) })
		histories := g.Histories(fellIll)
		if late := illness.ShareOf(histories, isLate); late.Some > 0 {
			details = append(details, illFigure{what: "of " + libraries[i].name, figure: late.String()})
		}
		all = append(all, histories...)
	}
	late := illness.ShareOf(all, isLate)
	return append([]illFigure{
		{what: "relayed to the ill member", figure: illness.ShareOf(all, isServedByIllMember).String()},
		{what: "last attempt after", figure: lastAttempts(all, fellIll).String()},
		{"not in by their second attempt", late.String(), "0", late.IsAtMost(0)},
	}, details...)
}

// connect starts the clients of one library after the other, and waits until the member that will fall ill has served them.
func (libraries illLibraries) connect(t *testing.T, cluster *illness.Cluster) (groups []*illness.LibraryClients) {
	for _, l := range libraries {
		started, g := time.Now(), cluster.StartLibrary(l.program, clientsPerLibrary)
		isConnected := func() bool {
			return illness.ShareOf(g.Histories(started), isServedByIllMember).Some == clientsPerLibrary
		}
		harness.Eventually(t, harness.Patience, isConnected, "not all clients of %s are connected", l.name)
		groups = append(groups, g)
	}
	return groups
}

func isServedByIllMember(h illness.History) bool { return h.IsServed && h.ServedBy == illness.Ill }

func lastAttempts(histories []illness.History, since time.Time) (times harness.Spread) {
	for _, h := range histories {
		if n := len(h.Attempts); n > 0 {
			times = append(times, h.Attempts[n-1].Sub(since))
		}
	}
	return times
}
