//go:build linux

package soak

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"testing"
	"time"

	"github.com/kzfast/kzfast/e2e/harness"
	"github.com/kzfast/kzfast/e2e/harness/backend"
)

// A footprint is what a member holds once its old generations have retired.
type footprint struct{ heap, goroutines, files float64 }

func footprintOf(m *harness.Member) (f footprint) {
	time.Sleep(3 * time.Second)
	admin := m.AdminSocket()
	admin.Transport.(*http.Transport).DisableKeepAlives = true
	for range 2 { // the second collection frees what the first has taken out of pools
		response, err := admin.Get("http://member/debug/pprof/heap?gc=1")
		if err != nil || response.StatusCode != http.StatusOK {
			m.T.Fatal("no heap profile: ", err)
		}
		_, _ = io.Copy(io.Discard, response.Body)
		_ = response.Body.Close()
	}
	f.files = float64(m.Files())
	for series, n := range m.Samples() {
		switch series {
		case "go_memstats_heap_alloc_bytes":
			f.heap = n
		case "go_goroutines":
			f.goroutines = n
		}
	}
	return f
}

// drillReloadMany reloads a member with every kind of service a thousand times, under clients that talk.
func drillReloadMany(t *testing.T, r *report) {
	rig := harness.NewRig(t, 2)
	m, back := rig.Members[0], rig.Members[1]
	feed := backend.NewStation(t, rig.Network+".240")
	site := httptest.NewServer(http.NotFoundHandler())
	defer site.Close()
	store, _ := harness.MakeCertificate(t, m.IP)
	secure := fmt.Sprintf("wss://%s:%d/echo", m.IP, harness.FreePort())
	rig.Run(1, harness.Svc("echo", "echo", "ws", "/echo", "", ""))
	rig.Run(0, harness.Svc("proxy", "proxy", "ws", "/echo", "<accept>"+secure+"</accept><connect>"+back.URI()+"</connect>", "")+
		harness.Svc("site", "http.proxy", "http", "/site/", "<connect>"+site.URL+"/</connect>", "")+backend.BroadcastOf("/news", "tcp://"+feed.Addr)+
		"<security><keystore><file>"+store+"</file></keystore></security><kz:gateway><kz:admin.pprof>enabled</kz:admin.pprof></kz:gateway>")
	talking := size(1000)
	crowd := newCrew(t, rig.Dir).stay(secure, "-cert", store, "-conns", harness.Itoa(talking), "-rate", harness.Itoa(talking))
	reload := func() {
		m.Reload()
		response, err := http.Get("http://" + m.Addr() + "/site/")
		if err != nil {
			t.Fatal(err)
		}
		_ = response.Body.Close()
	}
	reload()
	first, reloads := footprintOf(m), rounds(1000)
	for range reloads - 1 {
		reload()
	}
	last := footprintOf(m)
	stayed := crowd.dismiss().Stay
	r.goal(fmt.Sprintf("in %d reloads, clients and messages lost", reloads), stayed.Lost+stayed.Missing == 0, fmt.Sprintf("%d; %d", stayed.Lost, stayed.Missing), "0; 0")
	r.goal("live heap", 0 < last.heap && last.heap <= first.heap+2<<20, fmt.Sprintf("%.1f MB", last.heap/(1<<20)),
		fmt.Sprintf("%.1f MB (first) + 2 MB of journal, log and history", first.heap/(1<<20)))
	r.goal("goroutines", 0 < last.goroutines && last.goroutines <= first.goroutines, fmt.Sprint(last.goroutines), fmt.Sprint(first.goroutines, " (first)"))
	r.goal("open files", last.files <= first.files, fmt.Sprint(last.files), fmt.Sprint(first.files, " (first)"))
}
