//go:build linux

package soak

import (
	"bytes"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/kzfast/kzfast/e2e/harness"
	"github.com/kzfast/kzfast/e2e/harness/perimeter"
)

const kzfastWebPeer = `<gateway-config xmlns="http://xmlns.kaazing.org/2016/06/gateway">
	<service><name>site</name><accept>http://%[2]s/</accept>%[3]s<type>http.proxy</type></service>
</gateway-config>
`

const (
	slowPieces = 40
	slowPause  = 100 * time.Millisecond // between two pieces
	slowPiece  = "data: 0123456789\n\n"
)

// writeSlowly writes all pieces, which takes four seconds.
func writeSlowly(w io.Writer, flush func()) {
	for range slowPieces {
		if _, err := io.WriteString(w, slowPiece); err != nil {
			return
		}
		flush()
		time.Sleep(slowPause)
	}
}

// slowSite streams at /stream, makes a client wait at /poll, and responds to an upload with its body.
func slowSite(arrived *atomic.Int64) http.HandlerFunc {
	whole := strings.Repeat(slowPiece, slowPieces)
	return func(w http.ResponseWriter, r *http.Request) {
		arrived.Add(1)
		switch r.URL.Path {
		case "/stream":
			w.Header().Set("Content-Type", "text/event-stream")
			writeSlowly(w, func() { _ = http.NewResponseController(w).Flush() })
		case "/poll":
			time.Sleep(slowPieces * slowPause)
			_, _ = io.WriteString(w, whole)
		case "/upload":
			body, _ := io.ReadAll(r.Body) // the client compares it
			_, _ = w.Write(body)
		}
	}
}

// completes makes a slow request, and reports whether its response was whole.
func completes(client *http.Client, front, path string) bool {
	request, _ := http.NewRequest(http.MethodGet, "http://"+front+path, nil)
	if path == "/upload" {
		body, to := io.Pipe()
		go func() {
			writeSlowly(to, func() {})
			_ = to.Close()
		}()
		request, _ = http.NewRequest(http.MethodPost, "http://"+front+path, body)
	}
	response, err := client.Do(request)
	if err != nil {
		return false
	}
	defer response.Body.Close()
	got, err := io.ReadAll(response.Body)
	return err == nil && bytes.Equal(got, bytes.Repeat([]byte(slowPiece), slowPieces))
}

// reloadPeerUnderRequests reloads a peer twice while event streams, long polls and uploads are in flight.
func (r *report) reloadPeerUnderRequests(t *testing.T, p perimeter.Peer, front string) {
	var arrived, cut atomic.Int64
	site := httptest.NewServer(slowSite(&arrived))
	defer site.Close()
	d := &perimeter.PeerDrill{T: t, Dir: harness.TestFolder(t), Front: front, Backs: []string{site.Listener.Addr().String()}, Pages: true}
	master := d.Start(p)
	client := &http.Client{Transport: &http.Transport{DisableKeepAlives: true}, Timeout: harness.Patience}
	paths, each := []string{"/stream", "/poll", "/upload"}, 50
	var all sync.WaitGroup
	for _, path := range paths {
		for range each {
			all.Go(func() {
				if !completes(client, front, path) {
					cut.Add(1)
				}
			})
		}
	}
	for range 2 {
		time.Sleep(time.Second)
		d.Reload(p, master)
	}
	all.Wait()
	requests := int64(len(paths) * each)
	repeated := max(arrived.Load()-requests, 0)
	what, figure := fmt.Sprintf("%s: of %d requests in flight", p.Name, requests), fmt.Sprintf("%d cut, %d repeated", cut.Load(), repeated)
	if p.Name == "kzfast" {
		r.goal(what, cut.Load()+repeated == 0, figure, "0; 0")
	} else {
		r.fact(what, figure)
	}
}
