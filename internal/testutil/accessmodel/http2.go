package accessmodel

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"net"
	"net/http"
	"strconv"
	"strings"

	"golang.org/x/net/http2"
	"golang.org/x/net/http2/hpack"
)

// An http2Client writes frames itself, since a client library would refuse or repair most generated requests.
type http2Client struct {
	out     *bufio.Writer
	framer  *http2.Framer
	block   bytes.Buffer
	encoder *hpack.Encoder
}

// exchangeHTTP2 sends r with prior knowledge, and then a follow-up request on another stream.
func (r *Request) exchangeHTTP2(conn net.Conn, id string) Response {
	c := &http2Client{out: bufio.NewWriter(conn)}
	c.framer, c.encoder = http2.NewFramer(c.out, bufio.NewReader(conn)), hpack.NewEncoder(&c.block)
	c.framer.ReadMetaHeaders = hpack.NewDecoder(4096, nil)
	_, err := c.out.WriteString(http2.ClientPreface)
	if err = errors.Join(err, c.framer.WriteSettings(), c.write(1, r, id)); err != nil {
		return Response{Err: err}
	}
	res := c.read(1, r.Method)
	if res.Err != nil || c.write(3, &Request{Method: http.MethodOptions, Host: "follow-up", Target: "*"}, "") != nil {
		return res
	}
	if next := c.read(3, http.MethodOptions); next.Err != nil {
		res.Err = fmt.Errorf("after the response: %w", next.Err)
	} else if next.Status != 0 && next.Status != http.StatusNoContent {
		res.Err = fmt.Errorf("the follow-up request got %d", next.Status)
	}
	return res
}

// HTTP2Header returns the fields of r in HTTP/2, with names that have yet to be put in lower case.
func (r *Request) HTTP2Header(id string) Header {
	header := Header{{":method", r.Method}, {":scheme", "http"}, {":authority", r.host()}, {":path", r.Target}}
	if r.Authority != "" {
		header.add("host", r.Host)
	}
	if header = append(header, r.headerWith(id)...); r.Body != "" && !r.IsChunked {
		header.add("content-length", strconv.Itoa(len(r.Body)))
	}
	return header
}

func (c *http2Client) write(stream uint32, r *Request, id string) error {
	c.block.Reset()
	var errs []error
	for _, f := range r.HTTP2Header(id) {
		errs = append(errs, c.encoder.WriteField(hpack.HeaderField{Name: strings.ToLower(f.Name), Value: f.Value}))
	}
	errs = append(errs, c.framer.WriteHeaders(http2.HeadersFrameParam{StreamID: stream, BlockFragment: c.block.Bytes(), EndHeaders: true, EndStream: r.Body == ""}))
	if r.Body != "" {
		errs = append(errs, c.framer.WriteData(stream, true, []byte(r.Body)))
	}
	return errors.Join(append(errs, c.out.Flush())...)
}

// read returns the response on a stream, or its beginning if that is an event stream with the backend's greeting.
func (c *http2Client) read(stream uint32, method string) (res Response) {
	for {
		frame, err := c.framer.ReadFrame()
		if err != nil {
			res.Err = unlessClosed(err)
			return res.checked(method)
		}
		if frame.Header().StreamID != stream {
			continue
		}
		switch f := frame.(type) {
		case *http2.MetaHeadersFrame:
			res.Status, _ = strconv.Atoi(f.PseudoValue("status"))
			for _, field := range f.RegularFields() {
				res.Header.add(field.Name, field.Value)
			}
			if f.StreamEnded() {
				return res.checked(method)
			}
		case *http2.DataFrame:
			if res.Body += string(f.Data()); f.StreamEnded() || !res.Header.has("Content-Length") && res.HasGreeting() {
				return res.checked(method)
			}
		case *http2.RSTStreamFrame:
			return res.checked(method)
		}
	}
}

// checked adds an error if the body is not as long as the response to that method must be.
func (res Response) checked(method string) Response {
	want := res.Header.first("Content-Length")
	if method == http.MethodHead {
		want = "0"
	}
	if res.Err == nil && want != "" && want != strconv.Itoa(len(res.Body)) {
		res.Err = fmt.Errorf("the body has %d bytes, want %s", len(res.Body), want)
	}
	return res
}
