package profiles

import (
	"context"
	"net/http/httptest"
	"runtime"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/kzfast/kzfast/internal/testutil/testkit"
)

func get(ctx context.Context, target string) string {
	w := httptest.NewRecorder()
	Serve(w, httptest.NewRequestWithContext(ctx, "GET", Prefix+target, nil))
	return w.Body.String()
}

func contend() {
	var mu sync.Mutex
	var both sync.WaitGroup
	for range 2 {
		both.Go(func() {
			mu.Lock()
			defer mu.Unlock()
			time.Sleep(time.Millisecond)
		})
	}
	both.Wait()
}

func TestContentionIsRecordedOnlyDuringAProfile(t *testing.T) {
	for name, s := range map[string]*sampler{"mutex": &mutex, "block": &block} {
		ctx, leave := context.WithCancel(t.Context())
		var request sync.WaitGroup
		request.Go(func() { get(ctx, name+"?seconds=600") })
		testkit.Eventually(t, "the lock in the "+name+" profile", func() bool {
			contend()
			return strings.Contains(get(ctx, name+"?debug=1"), "profiles.contend")
		})
		leave()
		request.Wait()
		if s.requests != 0 || runtime.SetMutexProfileFraction(-1) != 0 {
			t.Errorf("%s: still recording after the client has left", name)
		}
	}
}
