package client

import (
	"compress/gzip"
	"io"
	"net/http"
	"strings"
)

// decodeGzip decompresses a body that the gateway has left to us. It has moved the coding into Content-Type, so that
// Base does not decode the bytes that offsets count.
func decodeGzip(res *http.Response) {
	if contentType, ok := strings.CutSuffix(res.Header.Get("Content-Type"), "; kz-coding=gzip"); ok {
		res.Header.Set("Content-Type", contentType)
		res.Body, res.Uncompressed = &gzipBody{ReadCloser: res.Body}, true
	}
}

// A gzipBody waits for the gzip header only in its first Read.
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
