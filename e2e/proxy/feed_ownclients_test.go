//go:build linux

package proxy

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/kzfast/kzfast/client"
	"github.com/kzfast/kzfast/e2e/harness"
	"github.com/kzfast/kzfast/e2e/harness/backend"
	"github.com/kzfast/kzfast/internal/testutil/integrity"
)

// TestGoClientKeepsItsPlace takes the member of our Go client away twice, in order and by kill -9. It gets each message
// of a feed once.
func TestGoClientKeepsItsPlace(t *testing.T) {
	t.Parallel()
	keepsItsPlace(t, func(f *harness.Fleet) func() string {
		var mu sync.Mutex
		var log strings.Builder
		note := func(format string, args ...any) {
			mu.Lock()
			defer mu.Unlock()
			fmt.Fprintf(&log, format, args...)
		}
		c, err := client.New(f.URI(), f.Options(false), client.Handlers{
			State: func(s client.State) {
				switch {
				case s.Gap != 0:
					note("gap %v\n", s.Gap)
				case s.Phase == client.Closed && s.Moved:
					note("close %d moved\n", s.Code)
				case s.Phase == client.Open:
					note("open %s\n", s.Member)
				}
			},
			Message: func(m client.Message) { note("echo %s", m.Data) },
		})
		if err != nil {
			t.Fatal(err)
		}
		ended := make(chan error, 1)
		go func() { ended <- c.Run(t.Context()) }()
		t.Cleanup(func() { <-ended })
		return func() string {
			mu.Lock()
			defer mu.Unlock()
			return log.String()
		}
	})
}

// TestJavaScriptClientKeepsItsPlace does the same with our client for JavaScript in Node.
func TestJavaScriptClientKeepsItsPlace(t *testing.T) {
	t.Parallel()
	harness.Need(t, harness.NodeModules)
	keepsItsPlace(t, func(f *harness.Fleet) func() string {
		var addresses []string
		for _, m := range f.Members {
			addresses = append(addresses, m.IP)
		}
		p := harness.Start(t, f.Dir, "client-js", nil, "node", harness.Absolute(t, "node/client.js"), f.URI(), strings.Join(addresses, ","))
		return func() string { return p.Text(0) }
	})
}

// keepsItsPlace has a client follow a feed of numbers at two members. begin starts it; what it answers is the client's log.
func keepsItsPlace(t *testing.T, begin func(f *harness.Fleet) (log func() string)) {
	r := harness.NewRig(t, 2)
	st := backend.NewStation(t, r.Members[0].IP+"0")
	r.RunCluster("<service><name>balancer</name><accept>ws://{balancer}/echo</accept><type>balancer</type>" + harness.Options("ws.bind", "{ip}:{port}") + "</service>" +
		harness.Svc("feed", "broadcast", "ws", "/echo", "<connect>tcp://"+st.Addr+"</connect><balance>ws://{balancer}/echo</balance>",
			harness.Props("reconnect.delay", "200", "kz:message.end", `\n`, "kz:resume", "1M", "kz:resume.skew", "200 ms")))
	r.Formed(r.Members...)
	st.Heard(2)

	log := begin(r.Fleet)
	said := 0
	// hears says numbers until the client has heard some that are new, of which the members know the places.
	hears := func() {
		t.Helper()
		for end := said + 200; said < end; said++ {
			st.Say([]byte(strconv.Itoa(said) + "\n"))
			time.Sleep(10 * time.Millisecond) // the pace of the feed
		}
		harness.Eventually(t, harness.Patience, func() bool { return strings.Contains(log(), fmt.Sprintf("echo %d\n", said-1)) }, "the client does not hear %d", said-1)
	}
	its := func() *harness.Member {
		t.Helper()
		text := log()
		uri, _, _ := strings.Cut(text[strings.LastIndex(text, "open ")+len("open "):], "\n")
		return r.ByURI(uri)
	}
	harness.Eventually(t, harness.Patience, func() bool { return strings.Contains(log(), "open ") }, "the client does not get in")

	hears()
	first := its()
	ended := make(chan struct{})
	go func() { first.Terminate(); close(ended) }()
	hears()
	harness.Await(t, ended)
	if its() == first || !strings.Contains(log(), "close 1012 moved\n") {
		t.Fatalf("the client has not moved away from %s:\n%s", first.Name, log())
	}
	r.LaunchAgain(first)
	first.WaitFor(harness.Started, first.Began, harness.Patience)
	r.Formed(r.Members...)
	st.Heard(2)
	hears()
	its().Kill()
	hears()

	var got, want []string
	for line := range strings.Lines(log()) {
		if n, ok := strings.CutPrefix(line, "echo "); ok {
			got = append(got, strings.TrimSpace(n))
		} else if strings.HasPrefix(line, "gap") {
			t.Errorf("the client is told of a %s", line)
		}
	}
	for i := range said {
		want = append(want, strconv.Itoa(i))
	}
	if !slices.Equal(got, want) {
		t.Errorf("%sthe client has got %d messages of %d:\n%s", integrity.MarkIf(len(got) > len(want) || !slices.Equal(got, want[:len(got)])), len(got), said, log())
	}
}
