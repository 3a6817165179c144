package http1_test

import (
	"fmt"
	"strings"

	"github.com/kzfast/kzfast/internal/httpproto/http1"
)

func ExampleReply() {
	r := http1.Reply{Status: 302, Server: []byte("Kaazing Gateway"), Date: []byte("Sun, 22 Nov 2026 11:00:00 GMT")}
	r.Add([]byte("location"), []byte("http://node1.example.com:8081/echo"))
	out := r.Append(nil)
	fmt.Print(strings.ReplaceAll(string(out), "\r\n", "\n"))
	// Output:
	// HTTP/1.1 302 Found
	// Date: Sun, 22 Nov 2026 11:00:00 GMT
	// location: http://node1.example.com:8081/echo
	// Server: Kaazing Gateway
	// Content-Length: 0
}
