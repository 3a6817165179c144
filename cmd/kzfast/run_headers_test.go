//go:build linux

package main

import (
	"bytes"
	"io"
	"net/http"
	"os/exec"
	"strings"
	"testing"

	"github.com/kzfast/kzfast/internal/testutil/freeport"
)

func TestRedirectsDoNotNameTheBackend(t *testing.T) {
	t.Parallel()
	backend := freeport.NewServer(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		name, value, _ := strings.Cut(r.Header.Get("Respond"), ": ")
		w.Header().Set(name, value)
	}))
	t.Cleanup(backend.Close)
	front := "http://" + freeport.At(t, "127.0.0.1") + "/app"
	newShell(t).start("", "run", "--front", front+"/", "--behind", backend.URL+"/")
	for _, line := range []string{
		"Location: SITE/sale/50%", "Location: SITE/a%zz b?c=%#100%", "Content-Location: SITE/a.json",
		"Refresh: 0;url=SITE/login", "Refresh: 1.5 , URL = 'SITE/50%'", `Refresh: 3 "SITE/"`, "Refresh: 5", "Refresh: 0; url=http://other.test/",
	} {
		resp, _ := fetch(t, http.DefaultTransport, front+"/x", "Respond", strings.ReplaceAll(line, "SITE", backend.URL))
		name, want, _ := strings.Cut(strings.ReplaceAll(line, "SITE", front), ": ")
		if got := resp.Header.Get(name); got != want {
			t.Errorf("%s: got %q, want %q", name, got, want)
		}
	}
}

func TestCurlGets413OverHTTP2(t *testing.T) {
	t.Parallel()
	if features, _ := exec.Command("curl", "--version").Output(); !bytes.Contains(features, []byte("HTTP2")) {
		t.Skip("needs curl with HTTP/2")
	}
	s, front := newBareSite(t), "https://"+freeport.At(t, "127.0.0.1")+"/"
	backend := freeport.NewServer(t, http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) { _, _ = io.Copy(io.Discard, r.Body) }))
	t.Cleanup(backend.Close)
	s.expect(0, "", "new", "site.xml", "--front", front, "--behind", backend.URL)
	const limit = "<accept-options><kz:request.body.max>1k</kz:request.body.max></accept-options>"
	s.write("site.xml", strings.Replace(contentOf(t, s.dir+"/site.xml"), "</type>", "</type>"+limit, 1))
	s.start("", "-config", "site.xml")
	for _, upload := range []string{"--data-binary @-", "--upload-file -"} { // with and without a length
		for _, size := range []int{2000, 200 << 10, 10 << 20} {
			curl := exec.Command("curl", strings.Fields("-q -sSk --noproxy * --max-time 60 -o /dev/null -w %{http_version},%{http_code} "+upload+" "+front)...)
			curl.Stdin = bytes.NewReader(make([]byte, size))
			if got, err := curl.CombinedOutput(); err != nil || string(got) != "2,413" {
				t.Errorf("%s, %d bytes: %v, %s", upload, size, err, got)
			}
		}
	}
}
