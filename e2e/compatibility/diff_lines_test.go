//go:build linux

package compatibility

import (
	"bytes"
	"compress/gzip"
	"fmt"
	"hash/crc32"
	"io"
	"maps"
	"net/http"
	"regexp"
	"slices"
)

// responseLines describes a response in lines that are the same in every run.
func responseLines(res *http.Response) []string {
	res.Header["Transfer-Encoding"] = res.TransferEncoding
	if res.Close {
		res.Header.Set("Connection", "close")
	}
	if res.ContentLength > 0 && res.Header.Get("Content-Encoding") == "gzip" {
		res.Header.Set("Content-Length", "*") // A directory switches to a tighter copy, which it makes in the background.
	}
	return slices.Concat([]string{fmt.Sprint("status ", res.StatusCode)}, headerLines(res.Header), bodyLines(res.Body))
}

// volatile matches the part of a header's value that differs from run to run.
var volatile = map[string]*regexp.Regexp{
	"Date":              regexp.MustCompile(`.+ GMT`),
	"Expires":           regexp.MustCompile(`.+ GMT`),
	"Sec-Websocket-Key": regexp.MustCompile(`.+==`),
	"Via":               regexp.MustCompile(`[0-9a-f-]{8,}`),
}

func headerLines(header http.Header) (lines []string) {
	for _, name := range slices.Sorted(maps.Keys(header)) {
		for _, value := range header[name] {
			if part := volatile[name]; part != nil {
				value = part.ReplaceAllString(value, "*")
			}
			lines = append(lines, name+": "+value)
		}
	}
	return lines
}

// bodyLines describes a body, if there is one. It decodes gzip, whose bytes depend on how the input arrived.
func bodyLines(r io.Reader) []string {
	label := "body "
	body, err := io.ReadAll(r)
	if decoder, notGzip := gzip.NewReader(bytes.NewReader(body)); err == nil && notGzip == nil {
		label = "gzip body "
		body, err = io.ReadAll(decoder)
	}
	switch {
	case err != nil:
		return []string{label + "broken: " + err.Error()}
	case len(body) == 0:
		return nil
	}
	return []string{label + summarize(body)}
}

func summarize(b []byte) string {
	if len(b) > 80 {
		return fmt.Sprintf("of %d bytes, CRC %08x", len(b), crc32.ChecksumIEEE(b))
	}
	return fmt.Sprintf("%q", b)
}
