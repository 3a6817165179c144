//go:build linux

package restarts

import (
	"context"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/kzfast/kzfast/e2e/harness"
)

const (
	downloadPiece    = 100_000 // bytes
	downloadInterval = 100 * time.Millisecond
)

var (
	failedDownloads = measure{name: "failed downloads"}
	// truncatedDownloads counts those that lack bytes, although curl has reported success.
	truncatedDownloads = measure{name: "truncated downloads"}
)

// startDownloadServer serves as many pieces as the path says, and returns its address. A response to HTTP/1.0 has no
// length, so only the end of the connection marks its end.
func startDownloadServer(t *testing.T) string {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, request *http.Request) {
		pieces, _ := strconv.Atoi(request.URL.Path[1:])
		for range pieces {
			if _, err := w.Write(make([]byte, downloadPiece)); err != nil {
				return
			}
			time.Sleep(downloadInterval)
		}
	}))
	t.Cleanup(server.Close)
	return server.Listener.Addr().String()
}

// lateDownloadStory has a download that begins during a stop, and outlasts the one that holds the stop. It must go to
// the other gateway: HAProxy turns a reset into a FIN, so curl would not notice a cut.
func lateDownloadStory() story {
	s := gatewayStory(behindTCPChecks, sigterm, downloadStream)
	s.name += ".late"
	s.operate = stopBetweenDownloads
	s.goals, s.controls = []goal{atMost(failedDownloads, 0), atMost(truncatedDownloads, 0), atMost(droppedClients, 0)}, nil
	return s
}

func stopBetweenDownloads(r *run) {
	addr := r.startBalancer(r.suite.ports.stream)
	ctx, cancel := context.WithTimeout(r.ctx, harness.Patience)
	defer cancel()
	curl := harness.Installed(r.t, "curl", "curl")

	var failures, truncations atomic.Int64
	var clients sync.WaitGroup
	download := func(name string, duration time.Duration) {
		pieces, file := int64(duration/downloadInterval), filepath.Join(r.rig.Dir, name)
		url := fmt.Sprintf("http://%s/%d", addr, pieces)
		err := exec.CommandContext(ctx, curl, "--http1.0", "--noproxy", "*", "--output", file, url).Run()
		switch {
		case err != nil:
			failures.Add(1)
		case sizeOf(file) != pieces*downloadPiece:
			truncations.Add(1)
		}
	}
	clients.Go(func() { download("earlier", 3*time.Second) }) // The first connection goes to the first gateway.
	r.await("the download", func() bool { return sizeOf(filepath.Join(r.rig.Dir, "earlier")) > downloadPiece })
	for i := range r.gateways { // The load balancer tries each gateway.
		clients.Go(func() {
			r.pause(time.Second)
			download(fmt.Sprint("late-", i), 6*time.Second)
		})
	}
	sigterm.operate(r)
	clients.Wait()
	r.record(failedDownloads, float64(failures.Load()))
	r.record(truncatedDownloads, float64(truncations.Load()))
}

// sizeOf returns 0 for a file that does not exist.
func sizeOf(file string) int64 {
	info, err := os.Stat(file)
	if err != nil {
		return 0
	}
	return info.Size()
}
