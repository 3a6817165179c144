//go:build linux

package soak

import (
	"fmt"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/kzfast/kzfast/bench/load"
	"github.com/kzfast/kzfast/e2e/harness"
	"github.com/kzfast/kzfast/e2e/harness/backend"
)

// longestSilence is what a client may wait for an answer during a reload.
const longestSilence = 250 * time.Millisecond

// drillReload reloads a member under clients that stay, of which some talk, and others that come.
func drillReload(t *testing.T, r *report) {
	rig := harness.NewRig(t, 1)
	m, secure := rig.Members[0], harness.FreePort()
	store, _ := harness.MakeCertificate(t, m.IP)
	rig.Run(0, harness.Svc("echo", "echo", "ws", "/echo", "", "")+
		fmt.Sprintf("<service><name>secure echo</name><accept>wss://%s:%d/echo</accept><type>echo</type></service>", m.IP, secure)+
		`<security><keystore><file>`+store+`</file></keystore></security>`)
	c := newCrew(t, rig.Dir)
	talking, silent := size(1000), size(14000)
	old := c.stay(m.URI(), "-conns", harness.Itoa(talking), "-extra", harness.Itoa(silent), "-rate", harness.Itoa(5*talking))
	newcomers := []string{"-mode", "handshake", "-conns", "64", "-rate", "100", "-warmup", "0s", "-duration", "1h"}
	open := c.load(m.URI(), newcomers...)
	sealed := c.load(fmt.Sprintf("wss://%s:%d/echo", m.IP, secure), append(newcomers, "-cert", store)...)
	first, last := r.reloads(m, rounds(100))
	r.stayed(old.dismiss(), talking+silent)
	r.memory(first, last)
	for _, l := range []struct {
		what string
		load.Result
	}{{"plain", open.dismiss()}, {"TLS", sealed.dismiss()}} {
		r.goal(fmt.Sprintf("of %d new clients (%s), failed to connect", l.Messages+l.Failed, l.what), l.Failed == 0 && l.Messages > 0, harness.Itoa(int(l.Failed)), "0")
	}
}

// drillReloadProxy has as many pairs of TLS clients and back ends as open files allow, and event streams.
func drillReloadProxy(t *testing.T, r *report) {
	rig := harness.NewRig(t, 2)
	st := backend.NewStation(t, rig.Network+".240")
	m, back := rig.Members[0], rig.Members[1]
	store, _ := harness.MakeCertificate(t, m.IP)
	secure := harness.FreePort()
	rig.Run(1, harness.Svc("echo", "echo", "ws", "/echo", "", ""))
	rig.Run(0, fmt.Sprintf("<service><name>proxy</name><accept>wss://%s:%d/echo</accept><connect>%s</connect><type>proxy</type></service>", m.IP, secure, back.URI())+
		backend.BroadcastOf("/news", "tcp://"+st.Addr)+
		`<security><keystore><file>`+store+`</file></keystore></security><kz:gateway><kz:maximum.connections>19800</kz:maximum.connections></kz:gateway>`)
	st.Heard(1)
	c := newCrew(t, rig.Dir)
	talking, silent, streams := size(1000), size(7800), size(2000)
	pairs := c.stay(fmt.Sprintf("wss://%s:%d/echo", m.IP, secure), "-cert", store, "-conns", harness.Itoa(talking), "-extra", harness.Itoa(silent), "-rate", harness.Itoa(5*talking))
	news := c.stay("ws://"+m.Addr()+"/events/news", "-conns", harness.Itoa(streams), "-kind", "sse")
	r.fact("open files", harness.Itoa(m.Files()))
	first, last := r.reloads(m, rounds(20))
	r.stayed(pairs.dismiss(), talking+silent)
	r.memory(first, last)
	gone := news.dismiss().Stay
	r.goal(fmt.Sprintf("of %d event streams, lost", streams), gone.Lost == 0, harness.Itoa(gone.Lost), "0")
}

// reloads has m reload that many times, once a second if it can, and returns its memory a second after
// the first and after the last.
func (r *report) reloads(m *harness.Member, times int) (first, last int64) {
	m.T.Helper()
	tick := time.NewTicker(time.Second)
	defer tick.Stop()
	for i := range times {
		from := m.Mark()
		m.Signal(syscall.SIGHUP)
		m.WaitFor(harness.Started, from, harness.Patience)
		if i == 0 || i == times-1 {
			r.say("reload %d: %s", i+1, reloadedLine(m.Text(from)))
		}
		<-tick.C
		if last = m.Resident(); i == 0 {
			first = last
		}
	}
	return first, last
}

// reloadedLine is what a member says of its reload.
func reloadedLine(log string) string {
	_, rest, _ := strings.Cut(log, "reloaded ")
	line, _, _ := strings.Cut(rest, "\n")
	return strings.TrimSpace(line)
}

// stayed reports clients that were there all the time.
func (r *report) stayed(l load.Result, clients int) {
	var waits harness.Spread
	for _, ms := range l.Stay.Waits {
		waits = append(waits, time.Duration(ms*float64(time.Millisecond)))
	}
	longest := waits.At(1)
	r.goal(fmt.Sprintf("of %d clients that stayed, lost", clients), l.Stay.Lost == 0, harness.Itoa(l.Stay.Lost), "0")
	r.goal(fmt.Sprintf("of %d messages, lost", l.Messages), l.Stay.Missing == 0, harness.Itoa(l.Stay.Missing), "0")
	r.goal("longest silence of any", longest < longestSilence, fmt.Sprintf("%d ms", longest.Milliseconds()), "250 ms")
	r.fact("longest in half of the seconds, each with a reload", fmt.Sprintf("%d ms", waits.At(.5).Milliseconds()))
}

func (r *report) memory(first, last int64) {
	r.goal("memory after the last reload", float64(last) <= 1.1*float64(first), fmt.Sprintf("%.1f MB", harness.MibOf(last)), fmt.Sprintf("%.1f MB (first) + 10 %%", harness.MibOf(first)))
}

// drillUpgrade has a member go on as the next release, and back as the one before, under clients that all talk.
func drillUpgrade(t *testing.T, r *report) {
	old, now := harness.Latest.Program(t), harness.Kzfast(t)
	rig := harness.NewRig(t, 1)
	m := rig.Members[0]
	m.Install(old)
	rig.Run(0, harness.Svc("echo", "echo", "ws", "/echo", "", ""))
	talking := size(15000)
	clients := newCrew(t, rig.Dir).stay(m.URI(), "-conns", harness.Itoa(talking), "-rate", harness.Itoa(talking/5))
	for range rounds(3) {
		for _, way := range []struct{ from, to string }{{old, now}, {now, old}} {
			from := m.Mark()
			m.Operate(way.from, "upgrade", way.to, "--watch", "5s")
			r.say("%s", reloadedLine(m.Text(from)))
		}
	}
	r.stayed(clients.dismiss(), talking)
}
