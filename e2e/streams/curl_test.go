//go:build linux

package streams

import (
	"bufio"
	"io"
	"net"
	"net/http"
)

var (
	curlDownload = program{name: "curl-download", play: playDownload}
	curlRefused  = program{name: "curl-413", play: playRefusedUpload}
)

// headWithoutLength begins a response that ends with its connection, so only a reset tells curl of a cut.
const headWithoutLength = "HTTP/1.0 200 OK\r\n\r\n"

func (r *run) startCurl(args ...string) {
	args = append([]string{"--disable", "--silent", "--show-error", "--no-buffer", "--http1.1"}, args...)
	scheme := "http://"
	if r.accept == tlsSocket {
		scheme = "https://"
		args = append(args, "--cacert", r.authority)
	}
	r.startClient("curl", append(args, scheme+r.entrance()+"/file")...)
}

func playDownload(r *run) {
	r.serve(func(c net.Conn, in *bufio.Reader) {
		if _, err := http.ReadRequest(in); err != nil {
			return
		}
		io.WriteString(c, headWithoutLength)
		r.flow.send(c)
	})
	r.startCurl()
	go r.flow.receive(r.client.stdout)
	r.causeEventInFlow()
	r.concludeFlow()
}

// playRefusedUpload has a server that answers an endless upload with 413, and closes without reading the rest.
func playRefusedUpload(r *run) {
	const maxBodyBytes = 200_000
	r.serve(func(c net.Conn, in *bufio.Reader) {
		io.CopyN(io.Discard, in, maxBodyBytes)
		io.WriteString(c, "HTTP/1.1 413 Content Too Large\r\nContent-Length: 0\r\nConnection: close\r\n\r\n")
	})
	r.startCurl("--upload-file", "-", "--header", "Expect:", "--write-out", "%{http_code}")
	go r.flow.send(r.client.stdin)
	status := r.client.output()
	r.conclude(status == "413", "status %s", status)
}
