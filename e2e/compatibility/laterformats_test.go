//go:build linux

package compatibility

import (
	"maps"
	"os/exec"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/kzfast/kzfast/e2e/harness"
)

// moreToSay are a field more in everything that members tell one another, and the formats that this release only
// reads yet.
var moreToSay = []harness.Change{
	{File: "internal/snapshot/formats/formats.go", Before: `Format{"links", 1, 2}`, After: `Format{"links", 2, 2}`},
	{File: "internal/snapshot/formats/formats.go", Before: `Format{"relayed clients", 1, 2}`, After: `Format{"relayed clients", 2, 2}`},
	{File: "cluster/greeting.go", Before: "helloName, name)\n", After: "helloName, name)\n	fields = formats.AppendText(fields, 99, \"later\")\n"},
	{File: "cluster/heartbeat.go", Before: "return []byte{plainBeat}", After: "return []byte{plainBeat, 99, 2, plainBeat, loadedBeat}"},
	{File: "cluster/meta.go", Before: "return formats.AppendText(append(b, m.product...), metaWrites, m.writes)",
		After: "return formats.AppendText(formats.AppendText(append(b, m.product...), metaWrites, m.writes), 99, \"later\")"},
	{File: "cluster/record.go", Before: "advert: b[len(b)-len(advert):], raw: b}", After: "advert: b[len(b)-len(advert):], raw: append(b[:len(b):len(b)], \"later\"...)}"},
	{File: "balance/codec.go", Before: "		dst = formats.AppendText(dst, tagManagement, uri)\n	}\n", After: "		dst = formats.AppendText(dst, tagManagement, uri)\n	}\n	dst = formats.AppendText(dst, 99, \"later\")\n"},
	{File: "balance/codec.go", Before: "formats.AppendNumber(dst, tagHasFeed, truth(e.HasFeed))",
		After: `formats.AppendText(formats.AppendNumber(dst, tagHasFeed, truth(e.HasFeed)), 99, "later")`},
	{File: "balance/arrivals.go", Before: "uint16(l.who[i].Load()))\n	}\n	return dst", After: "uint16(l.who[i].Load()))\n	}\n	return append(dst, \"later\"...)"},
	{File: "internal/gateway/login/vouch.go", Before: "voucherCertificates, chain)\n", After: "voucherCertificates, chain)\n		b = formats.AppendText(b, 99, \"later\")\n"},
	{File: "internal/admin/api/member.go", Before: "type Member struct {\n", After: "type Member struct {\n	Later []string `json:\"later\"`\n"},
}

// Members of the next release, which says more in every format, are one cluster with those of this one.
//
//ci:slow
func TestReleasesLaterMembers(t *testing.T) {
	buildThenParallel(t, withMoreFields)
	now, later := harness.Kzfast(t), withMoreFields.program
	f := harness.NewFleet(t, harness.FleetSpec{Extra: relayedEcho, Cluster: []harness.Setting{{Name: "kz:key-file", Text: harness.ClusterKey(t)}}})
	f.Members[0].Program, f.Members[2].Program = later, later
	f.Start()
	f.SeeOneAnother()
	for _, m := range f.Members {
		f.SendsTo(m, f.Members...)
	}
	f.KeepRelayedAddresses()
	for _, program := range []string{later, now} {
		for _, m := range f.Members[:2] { // one of each release
			f.Answer(program, m)
			f.Drain(program, m)
		}
	}
}

// A member is refused for its release. Operators hear of it within seconds, with both releases and what to do.
//
//ci:slow
func TestReleasesRefused(t *testing.T) {
	byFormat := map[string]*laterRelease{
		"metadata":        withFormat("99.5.0", "Metadata", 2),
		"links":           withFormat("99.6.0", "Greeting", 3),
		"relayed clients": withFormat("99.7.0", "Statement", 3),
	}
	buildThenParallel(t, slices.Collect(maps.Values(byFormat))...)
	const within = 10 * time.Second
	now := releaseOf(t, harness.Kzfast(t))
	for format, later := range byFormat {
		t.Run(format, func(t *testing.T) {
			t.Parallel()
			f := harness.NewFleet(t, harness.FleetSpec{Members: 2, Cluster: []harness.Setting{{Name: "kz:key-file", Text: harness.ClusterKey(t)}}})
			f.Members[0].Program = later.program
			for _, m := range f.Members {
				m.Start()
			}
			began := time.Now()
			f.WantAlarm(f.Members[1], "member_release", later.version, now, format, "docs/zero-downtime.md")
			if took := time.Since(began); took > within {
				t.Errorf("raised after %v", took)
			}
		})
	}
}

// releaseOf is what a program calls itself.
func releaseOf(t *testing.T, program string) string {
	t.Helper()
	return strings.Fields(harness.Output(t, exec.Command(program, "version")))[1]
}
