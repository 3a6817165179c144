//go:build linux

package smoke

import (
	"fmt"
	"net/http"
	"strings"
	"testing"

	"github.com/kzfast/kzfast/e2e/harness"
	"github.com/kzfast/kzfast/e2e/harness/backend"
	"github.com/kzfast/kzfast/internal/testutil/integrity"
)

// TestBroadcast sends what a TCP back end says to subscribers of every
// kind; late ones hear only what follows, and a back end that comes back is
// heard again.
func TestBroadcast(t *testing.T) {
	t.Parallel()
	r := harness.NewRig(t, 1)
	st := backend.NewStation(t, r.Network+".240")
	m := r.Run(0, backend.BroadcastOf("/news", "tcp://"+st.Addr, "reconnect.delay", "200"))
	st.Heard(1)
	early := r.Subscribe(t, m, "/news", 50)
	st.Say([]byte("one"))
	backend.All(t, early, "one")
	late := r.Subscribe(t, m, "/news", 2)
	st.Say([]byte("two"))
	backend.All(t, early, "two")
	backend.All(t, late, "two")

	st.Stop()
	st.Heard(0)
	m.WaitFor("back end failed", m.Began, harness.Patience)
	later := r.Subscribe(t, m, "/news", 1) // accepted although there is no back end
	st.Start()
	st.Heard(1)
	everybody := append(append(early, late...), later...)
	st.Say([]byte("three"))
	backend.All(t, everybody, "three")

	// In order and complete: what one reads as one message another may as well,
	// but the bytes are the same.
	var want strings.Builder
	for i := range 200 {
		fmt.Fprintf(&want, "[%d]", i)
		st.Say(fmt.Appendf(nil, "[%d]", i))
	}
	for _, l := range everybody {
		var got strings.Builder
		for got.Len() < want.Len() {
			p, err := l.Next()
			if err != nil {
				t.Fatalf("%s: %v after %d bytes", l.Name, err, got.Len())
			}
			got.WriteString(p)
		}
		if got.String() != want.String() {
			t.Fatalf(integrity.Marker+"%s: the bytes differ", l.Name)
		}
	}
	t.Run("event stream", func(t *testing.T) {
		resp, err := http.Get("http://" + m.Addr() + "/events/news")
		if err != nil {
			t.Fatal(err)
		}
		defer resp.Body.Close()
		if got := resp.Header.Get("Content-Type"); got != "text/event-stream" {
			t.Errorf("Content-Type %q", got)
		}
		st.Say([]byte("a\nb"))
		want := "location:http://" + m.Addr() + "/events/news;s/"
		buf := make([]byte, 4096)
		text := ""
		for !strings.HasSuffix(text, "data:a\ndata:b\n\n") {
			n, err := resp.Body.Read(buf)
			text += string(buf[:n])
			if err != nil {
				t.Fatalf("%v after %q", err, text)
			}
		}
		if !strings.HasPrefix(text, want) {
			t.Errorf("stream begins %.80q, want %q", text, want)
		}
	})
}
