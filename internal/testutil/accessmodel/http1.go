package accessmodel

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httputil"
	"strconv"
	"strings"
	"syscall"
)

// followUp is sent behind a request. Only the gateway responds with 204, so no other response can pass for this one's.
const followUp = "OPTIONS * HTTP/1.1\r\nHost: follow-up\r\n\r\n"

// http1 returns the bytes of r.
func (r *Request) http1(id string) string {
	header, body := r.headerWith(id), r.Body
	if r.IsChunked {
		header.add("Transfer-Encoding", "chunked")
		body = chunked(body)
	} else if body != "" {
		header.add("Content-Length", strconv.Itoa(len(body)))
	}
	return r.Method + " " + when(r.Authority != "", "http://"+r.Authority) + r.Target + " " + string(r.Version) + "\r\n" +
		when(r.Host != "", "Host: "+r.Host+"\r\n") + header.String() + "\r\n" + body
}

// HTTP1 returns all that the client of r sends in HTTP/1, including the request inside an extended handshake.
func (r *Request) HTTP1(id string) string {
	return r.http1(id) + when(r.Inner != "", string(clientFrame(r.Inner)))
}

func chunked(body string) string { return fmt.Sprintf("%x\r\n%s\r\n0\r\n\r\n", len(body), body) }

// exchangeHTTP1 sends r with a pipelined follow-up request, and reads both responses. After an upgrade the follow-up would
// be a frame, so there it waits for the refusal.
func (r *Request) exchangeHTTP1(out io.Writer, in *bufio.Reader, id string) (res Response) {
	isPipelined := !r.Header.has("Upgrade")
	if _, err := io.WriteString(out, r.http1(id)+when(isPipelined, followUp)); err != nil {
		return Response{Err: err}
	}
	if res.Status, res.Header, res.Err = readStatus(in); res.Status == 0 {
		return res
	}
	if res.Status == http.StatusSwitchingProtocols {
		res.Body, res.Err = r.converse(out, in, res.Header)
		return res
	}
	if !isPipelined {
		_, _ = io.WriteString(out, followUp) // the gateway may have closed the connection
	}
	switch {
	case r.Method == http.MethodHead:
	case res.Header.has("Content-Length") || res.Header.has("Transfer-Encoding"):
		if res.Body, res.Err = readBody(in, res.Header); res.Err != nil {
			res.Err = fmt.Errorf("body of the response: %w", res.Err)
			return res
		}
	default: // it lasts as long as the connection
		res.Body, res.Err = readUntilGreeting(in)
		return res
	}
	if strings.EqualFold(res.Header.first("Connection"), "close") { // no client reads on
		return res
	}
	if r.Method == http.MethodHead && res.Status == http.StatusBadRequest && endsAfterBody(in, res.Header) {
		return res
	}
	if status, _, err := readStatus(in); err != nil {
		res.Err = fmt.Errorf("after the response: %w", err)
	} else if status != 0 && status != http.StatusNoContent {
		res.Err = fmt.Errorf("the follow-up request got %d", status)
	}
	return res
}

// endsAfterBody reports whether the connection has at most the announced body left. A server that cannot parse a request
// does not know that it is a HEAD, and ends the connection with a body.
func endsAfterBody(in *bufio.Reader, header Header) bool {
	length, _ := strconv.Atoi(header.first("Content-Length"))
	_, err := in.Peek(length + 1)
	return err != nil && unlessClosed(err) == nil
}

// readStatus reads the head of a response. The status is 0 if there is none, which is no error at the end of the connection.
func readStatus(in *bufio.Reader) (int, Header, error) {
	if next, err := in.Peek(len("HTTP/1.")); len(next) == 0 {
		return 0, nil, unlessClosed(err)
	} else if string(next) != "HTTP/1." {
		return 0, nil, fmt.Errorf("%q begins no status line", next)
	}
	line, header, err := readHead(in)
	if err != nil {
		return 0, nil, err
	}
	status := 0
	_, err = fmt.Sscanf(line, "%s %d", new(string), &status)
	return status, header, err
}

func unlessClosed(err error) error {
	if errors.Is(err, io.EOF) || errors.Is(err, syscall.ECONNRESET) {
		return nil
	}
	return err
}

// readHead reads the first line and the header of a request or a response.
func readHead(in *bufio.Reader) (first string, header Header, err error) {
	for {
		line, err := in.ReadString('\n')
		if line = strings.TrimRight(line, "\r\n"); err != nil || line == "" {
			return first, header, err
		}
		if first == "" {
			first = line
			continue
		}
		name, value, _ := strings.Cut(line, ":")
		header.add(name, strings.TrimSpace(value))
	}
}

// readBody reads the body that header announces. If the connection ends too early, it returns a part and an error.
func readBody(in *bufio.Reader, header Header) (string, error) {
	var body strings.Builder
	if !header.has("Transfer-Encoding") {
		length, _ := strconv.ParseInt(header.first("Content-Length"), 10, 64)
		_, err := io.CopyN(&body, in, length)
		return body.String(), err
	}
	_, err := io.Copy(&body, httputil.NewChunkedReader(in))
	if err == nil {
		_, _, err = readHead(in) // the trailer
	}
	return body.String(), err
}

// readUntilGreeting reads a response that the backend may keep open.
func readUntilGreeting(in *bufio.Reader) (string, error) {
	var text strings.Builder
	for !strings.HasSuffix(text.String(), greeting) {
		c, err := in.ReadByte()
		if err != nil {
			return text.String(), unlessClosed(err)
		}
		text.WriteByte(c)
	}
	return text.String(), nil
}
