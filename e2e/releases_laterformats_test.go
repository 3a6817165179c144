//go:build linux

package e2e

import (
	"os/exec"
	"strings"
	"testing"
	"time"
)

// moreToSay are a field more in everything that members tell one another, and the formats that this release only
// reads yet.
var moreToSay = []change{
	{"internal/formats/formats.go", `Format{"links", 1, 2}`, `Format{"links", 2, 2}`},
	{"internal/formats/formats.go", `Format{"relayed clients", 1, 2}`, `Format{"relayed clients", 2, 2}`},
	{"cluster/greeting.go", "helloName, name)\n", "helloName, name)\n	fields = formats.AppendText(fields, 99, \"later\")\n"},
	{"cluster/heartbeat.go", "return []byte{plainBeat}", "return []byte{plainBeat, 99, 2, plainBeat, loadedBeat}"},
	{"cluster/meta.go", "return formats.AppendText(append(b, m.product...), metaWrites, m.writes)",
		"return formats.AppendText(formats.AppendText(append(b, m.product...), metaWrites, m.writes), 99, \"later\")"},
	{"cluster/record.go", "advert: b[len(b)-len(advert):], raw: b}", "advert: b[len(b)-len(advert):], raw: append(b[:len(b):len(b)], \"later\"...)}"},
	{"balance/codec.go", "		dst = formats.AppendText(dst, tagManagement, uri)\n	}\n", "		dst = formats.AppendText(dst, tagManagement, uri)\n	}\n	dst = formats.AppendText(dst, 99, \"later\")\n"},
	{"balance/codec.go", "	return formats.AppendNumber(dst, tagPlain, truth(e.Plain))", "	return formats.AppendText(formats.AppendNumber(dst, tagPlain, truth(e.Plain)), 99, \"later\")"},
	{"balance/arrivals.go", "uint16(l.who[i].Load()))\n	}\n	return dst", "uint16(l.who[i].Load()))\n	}\n	return append(dst, \"later\"...)"},
	{"gateway/login/vouch.go", "voucherCertificates, chain)\n", "voucherCertificates, chain)\n		b = formats.AppendText(b, 99, \"later\")\n"},
	{"admin/api/member.go", "type Member struct {\n", "type Member struct {\n	Later []string `json:\"later\"`\n"},
}

// Members of the next release, which says more in every format, are one cluster with those of this one.
func TestReleasesLaterMembers(t *testing.T) {
	t.Parallel()
	now, later := kzfast(t), laterRelease(t, "99.4.0", moreToSay...)
	f := newFleet(t, fleetSpec{Extra: relayedEcho, Cluster: []setting{{"kz:key-file", clusterKey(t)}}})
	f.members[0].program, f.members[2].program = later, later
	f.start()
	f.seeOneAnother()
	for _, m := range f.members {
		f.sendsTo(m, f.members...)
	}
	f.keepRelayedAddresses()
	for _, program := range []string{later, now} {
		for _, m := range f.members[:2] { // one of each release
			f.answer(program, m)
			f.drain(program, m)
		}
	}
}

// A member is refused for its release. Operators hear of it within seconds, with both releases and what to do.
func TestReleasesRefused(t *testing.T) {
	t.Parallel()
	const within = 10 * time.Second
	now := releaseOf(t, kzfast(t))
	for _, c := range []struct{ version, about, before, after string }{
		{"99.5.0", "metadata", `Format{"metadata of members", 1, 1}`, `Format{"metadata of members", 2, 2}`},
		{"99.6.0", "links", `Format{"links", 1, 2}`, `Format{"links", 3, 3}`},
		{"99.7.0", "relayed clients", `Format{"relayed clients", 1, 2}`, `Format{"relayed clients", 3, 3}`},
	} {
		t.Run(c.about, func(t *testing.T) {
			t.Parallel()
			f := newFleet(t, fleetSpec{Members: 2, Cluster: []setting{{"kz:key-file", clusterKey(t)}}})
			f.members[0].program = laterRelease(t, c.version, change{"internal/formats/formats.go", c.before, c.after})
			for _, m := range f.members {
				m.start()
			}
			began := time.Now()
			f.wantAlarm(f.members[1], "member_release", c.version, now, c.about, "docs/zero-downtime.md")
			if took := time.Since(began); took > within {
				t.Errorf("raised after %v", took)
			}
		})
	}
}

// releaseOf is what a program calls itself.
func releaseOf(t *testing.T, program string) string {
	t.Helper()
	return strings.Fields(output(t, exec.Command(program, "version")))[1]
}
