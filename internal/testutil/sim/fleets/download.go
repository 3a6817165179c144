//go:build linux

package fleets

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"os"
	"time"
)

// download sends a plain request, and returns where it is redirected. Otherwise it returns when the response has ended.
func (c *plainClient) download(rw bufferedConn, conn net.Conn, host string) *url.URL {
	if _, err := fmt.Fprintf(rw, "GET /chat HTTP/1.1\r\nHost: %s\r\nUser-Agent: %s\r\n%s\r\n", host, c.name, c.cookieHeader(host)); err != nil {
		return nil
	}
	response, err := http.ReadResponse(rw.Reader, nil)
	if err != nil {
		return nil
	}
	defer response.Body.Close()
	c.keepCookies(host, response)
	if response.StatusCode != http.StatusOK {
		to, _ := response.Location() // nil without that header
		return to
	}
	for lines := bufio.NewScanner(response.Body); lines.Scan(); {
		conn.SetDeadline(time.Now().Add(plainHeartbeat + plainTimeout))
		c.onResponse(lines.Text())
	}
	return nil
}

// serveDownload responds with a line for each heartbeat, until the connection ends.
func serveDownload(rw bufferedConn, conn net.Conn, m *member) {
	request, err := http.ReadRequest(rw.Reader)
	if err != nil {
		return
	}
	for head := "HTTP/1.1 200 OK\r\nConnection: close\r\n\r\n"; ; head = "" {
		if _, err := io.WriteString(rw, head+m.name+" "+request.UserAgent()+"\n"); err != nil {
			return
		}
		conn.SetReadDeadline(time.Now().Add(plainHeartbeat))
		if _, err := rw.ReadByte(); !errors.Is(err, os.ErrDeadlineExceeded) {
			return
		}
	}
}
