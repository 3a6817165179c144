package client

import (
	"compress/gzip"
	"io"
	"net/http"
	"strings"
)

// decodeGzip decompresses the body of res if its Content-Type has the parameter kz-coding=gzip. The gateway uses that
// parameter instead of Content-Encoding so that net/http leaves the body compressed, because resume offsets count
// compressed bytes.
func decodeGzip(res *http.Response) {
	if contentType, ok := strings.CutSuffix(res.Header.Get("Content-Type"), "; kz-coding=gzip"); ok {
		res.Header.Set("Content-Type", contentType)
		res.Body, res.Uncompressed = &gzipBody{ReadCloser: res.Body}, true
	}
}

// A gzipBody decompresses a body lazily: it reads the gzip header in its first Read.
type gzipBody struct {
	io.ReadCloser
	decoder *gzip.Reader
	err     error
}

func (b *gzipBody) Read(p []byte) (int, error) {
	if b.decoder == nil && b.err == nil {
		b.decoder, b.err = gzip.NewReader(b.ReadCloser)
	}
	if b.err != nil {
		return 0, b.err
	}
	return b.decoder.Read(p)
}
