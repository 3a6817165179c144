package rulestest

import (
	"compress/gzip"
	"io"
	"net/http"
	"strings"
)

// pageText is a body that is worth compressing.
var pageText = strings.Repeat("a line of text\n", 100)

func acceptsGzip(req *http.Request) { req.Header.Set("Accept-Encoding", "gzip") }

// gunzip returns as much as can be decoded of what the client has received.
func (c *client) gunzip() (string, error) {
	r, err := gzip.NewReader(strings.NewReader(c.received.String()))
	if err != nil {
		return "", err
	}
	content, err := io.ReadAll(r)
	return string(content), err
}

func (c *cell) startCompressing() {
	c.acceptOptions = element("kz:compression", "on")
	c.start()
}

func compressesResponse(c *cell) {
	c.service.target = "text.txt"
	want := pageText
	if c.carrier == download {
		want = strings.Repeat(pageText, 2000)
	}
	writeFile(c.t, c.files(), c.service.target, want)
	c.carrier = shortRequest // which records the body
	c.startCompressing()
	cl := c.connect(c.subject, acceptsGzip).wantServed()
	if got, err := cl.gunzip(); err != nil || got != want || cl.observed().response.Header.Get("Content-Encoding") != "gzip" {
		c.t.Errorf("%d of %d bytes, %v: %v", len(got), len(want), err, cl)
	}
	if cl = c.next(cl, c.subject).wantServed(); cl.received.String() != want {
		c.t.Errorf("without Accept-Encoding: %v", cl)
	}
}

// compressesStream wants each piece at once, also after a reload that turns the option off.
func compressesStream(c *cell) {
	c.startCompressing()
	if c.state == queued {
		c.occupy()
	}
	var cl *client
	if c.state == served { // enter would wait for uncompressed text
		cl = c.connect(c.subject, acceptsGzip)
	} else {
		cl = c.enter(c.subject, acceptsGzip)
		c.release()
	}
	arrives := func(piece string) {
		cl.await("the client can decode "+piece, func(observed) bool {
			c.backend.push(piece) // again and again, as the backend may not have listed the client yet
			got, _ := cl.gunzip()
			return strings.Contains(got, piece)
		})
	}
	arrives("before the reload")
	c.acceptOptions = ""
	c.reload()
	arrives("after it")
}

func leavesUpgradeAlone(c *cell) {
	c.startCompressing()
	c.connect(c.subject, acceptsGzip).wantServed()
}
