//go:build linux

package timers

import (
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"
	"testing"

	"github.com/kzfast/kzfast/internal/admin/api"
)

func TestOwnerThatStaysSilentIsGivenUp(t *testing.T) {
	simulate(t, func(r *rig) {
		const first = "data: one\n\n"
		r.serve("backend", func(w http.ResponseWriter, req *http.Request) {
			w.Header().Set("Content-Type", "text/event-stream")
			io.WriteString(w, first+"data: two\n\n")
			http.NewResponseController(w).Flush()
			<-req.Context().Done()
		})
		// The grace period is longer than any wait of the test, so its end explains no result.
		members := r.startCluster(2, service("app", "http://app.test/", "http.proxy", "connect", "http://backend.test/",
			"properties", elements("kz:client.grace", "10 minutes"), "accept-options", elements("http.bind", "{ip}:80")))
		request := func(m *member, query, session string) *http.Response {
			req, _ := http.NewRequest("GET", "http://"+m.ip+"/"+query, nil)
			req.Host = "app.test"
			req.Header.Set("Kz-Session", session)
			res, err := newBrowser().Do(req)
			r.must(err)
			return res
		}
		owner, other := members[0], members[1]
		stream := request(owner, "", "stream")
		_, err := io.ReadFull(stream.Body, make([]byte, len(first)))
		r.must(err)
		stream.Body.Close()
		session := strings.Fields(stream.Header.Get("Kz-Session"))

		owner.Pause()
		r.eventually("the owner is declared dead", func() bool {
			return slices.ContainsFunc(other.events("?member=self"), func(e api.Event) bool { return e.Kind == "cluster.member_down" })
		})
		r.eventually("the client is told that the session is gone", func() bool {
			res := request(other, "?.kresume="+session[0], fmt.Sprint(session[1], " ", len(first)))
			defer res.Body.Close()
			if res.StatusCode != http.StatusGone && res.StatusCode != http.StatusServiceUnavailable {
				r.fatalf("status %d, want 503 and then 410", res.StatusCode)
			}
			return res.StatusCode == http.StatusGone
		})
	})
}
