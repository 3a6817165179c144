//go:build linux

package clients

import (
	"net/http"
	"net/http/httptest"
	"net/url"
	"strings"
	"testing"

	"github.com/kzfast/kzfast/client"
	"github.com/kzfast/kzfast/e2e/harness"
)

// TestGoClientBehindAProxy has a network in which a proxy alone leads to the members, and kills
// the member that our Go client is on. The proxy wants a login, and tries one address of a name.
func TestGoClientBehindAProxy(t *testing.T) {
	t.Parallel()
	f := harness.NewFleet(t, harness.FleetSpec{Members: 2})
	f.Start()
	proxy := httptest.NewServer(&harness.OfficeProxy{F: f})
	t.Cleanup(proxy.Close)
	via, err := url.Parse(strings.Replace(proxy.URL, "//", "//joe:secret@", 1))
	if err != nil {
		t.Fatal(err)
	}
	t.Run("package", func(t *testing.T) {
		c := f.GoClient(client.Options{Proxy: http.ProxyURL(via)})
		first := c.Next()
		first.Kill()
		if second := c.Next(); second == first {
			t.Errorf("back on %s, which is dead", first.Name)
		}
		c.End()
		first.Start()
		f.Formed(f.Members...)
	})
	t.Run("program", func(t *testing.T) {
		p := harness.Start(t, f.Dir, "client", []string{"HTTP_PROXY=" + via.String(), "NO_PROXY="},
			harness.Kzfast(t), "client", f.URI(), "--count", "1000000", "--rate", "20", "--timeout", harness.Patience.String())
		on := func(from int) *harness.Member {
			p.WaitFor(" answers", from, harness.Patience)
			_, uri, _ := strings.Cut(p.Text(from), "open: ")
			uri, _, _ = strings.Cut(uri, " ")
			return f.ByURI(uri)
		}
		first := on(0)
		at := p.Mark()
		first.Kill()
		if second := on(at); second == nil || second == first {
			t.Errorf("after the end of %s on %s", first.Name, harness.Where(second))
		}
		p.WaitFor("\nmessage ", p.Mark(), harness.Patience)
	})
}
