package fixed

import (
	"strings"
	"testing"

	"github.com/kzfast/kzfast/internal/testutil/handlertest"
)

func TestAnswersByteExact(t *testing.T) {
	const host = " HTTP/1.1\r\nHost: evil.test\r\nConnection: close\r\n\r\n"
	const common = "Date: " + handlertest.Date + "\r\nLocation: https://www.example.com/a?b=c\r\nServer: Kaazing Gateway\r\n"
	const last = "Connection: close\r\n\r\n"
	tests := []struct {
		name    string
		o       RedirectOptions
		request string
		want    string
	}{
		{"300", RedirectOptions{Status: 300}, "GET /x?y" + host, "HTTP/1.1 300 Multiple Choices\r\n" + common + "Content-Length: 0\r\n" + last},
		{"302", RedirectOptions{Status: 302}, "GET //other.test/%0d%0aX:%20y" + host, "HTTP/1.1 302 Found\r\n" + common + "Content-Length: 0\r\n" + last},
		{"cached", RedirectOptions{Status: 301, CacheControl: "max-age=60, public"}, "POST /" + host, "HTTP/1.1 301 Moved Permanently\r\nCache-Control: max-age=60, public\r\n" + common + "Content-Length: 0\r\n" + last},
		{"HEAD", RedirectOptions{Status: 308}, "HEAD /" + host, "HTTP/1.1 308 Permanent Redirect\r\nContent-Length: 0\r\n" + common + last},
		{"304", RedirectOptions{Status: 304}, "GET /" + host, "HTTP/1.1 304 Not Modified\r\n" + common + last},
		{"unassigned", RedirectOptions{Status: 399}, "GET /" + host, "HTTP/1.1 399 status code 399\r\n" + common + "Content-Length: 0\r\n" + last},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			tt.o.Location = "https://www.example.com/a?b=c"
			h, err := NewRedirect(tt.o)
			if err != nil {
				t.Fatal(err)
			}
			if got := handlertest.ServeSite(t, h).Raw(t, tt.request); got != tt.want {
				t.Errorf("got\n%q\nwant\n%q", got, tt.want)
			}
		})
	}
}

func TestNewRefuses(t *testing.T) {
	for name, tt := range map[string]struct {
		o    RedirectOptions
		text string
	}{
		"no location":   {RedirectOptions{Status: 302}, "no location"},
		"line break":    {RedirectOptions{Location: "http://h/\r\nX: y", Status: 302}, "not a URI"},
		"blank":         {RedirectOptions{Location: "http://h/a b", Status: 302}, "not a URI"},
		"not ASCII":     {RedirectOptions{Location: "http://h/é", Status: 302}, "not a URI"},
		"bad escape":    {RedirectOptions{Location: "http://h/%zz", Status: 302}, "not a URI"},
		"status 299":    {RedirectOptions{Location: "/", Status: 299}, "status-code 299"},
		"status 400":    {RedirectOptions{Location: "/", Status: 400}, "status-code 400"},
		"negative":      {RedirectOptions{Location: "/", Status: -1}, "status-code -1"},
		"cache-control": {RedirectOptions{Location: "/", CacheControl: "a\nb", Status: 302}, "cache-control"},
	} {
		if _, err := NewRedirect(tt.o); err == nil || !strings.Contains(err.Error(), tt.text) {
			t.Errorf("%s: got %v, want an error with %q", name, err, tt.text)
		}
	}
}
