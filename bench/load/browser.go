package load

import (
	"bytes"
	"encoding/base64"
	"fmt"
	"math/rand/v2"
	"strconv"

	"golang.org/x/net/http2/hpack"
)

const (
	userAgent      = "Mozilla/5.0 (Windows NT 10.0; Win64; x64) AppleWebKit/537.36 (KHTML, like Gecko) Chrome/140.0.0.0 Safari/537.36"
	acceptEncoding = "gzip, deflate, br, zstd"
	acceptLanguage = "en-US,en;q=0.9"

	cookieBytes     = 200 // of one cookie
	headerTableSize = 64 << 10
)

// cookies returns the cookies of a client, which are the same in every run.
func (b *Browser) cookies(client int) (crumbs []string) {
	random := rand.NewChaCha8([32]byte{byte(client), byte(client >> 8)})
	for left := b.Cookies; left > 0; left -= cookieBytes {
		value := make([]byte, cookieBytes)
		_, _ = random.Read(value) // never fails
		crumb := fmt.Sprintf("c%d=%s", len(crumbs), base64.RawURLEncoding.EncodeToString(value))
		crumbs = append(crumbs, crumb[:min(left, cookieBytes)])
	}
	return crumbs
}

// upgradeRequest adds a browser's headers to a WebSocket handshake.
func (b *Browser) upgradeRequest(request []byte, host string, secure bool) []byte {
	origin := "http://" + host
	if secure {
		origin = "https://" + host
	}
	request = fmt.Appendf(bytes.TrimSuffix(request, []byte("\r\n")), "Pragma: no-cache\r\nCache-Control: no-cache\r\nUser-Agent: %s\r\nOrigin: %s\r\n"+
		"Accept-Encoding: %s\r\nAccept-Language: %s\r\nSec-WebSocket-Extensions: permessage-deflate; client_max_window_bits",
		userAgent, origin, acceptEncoding, acceptLanguage)
	separator := "\r\nCookie: "
	for _, crumb := range b.cookies(0) {
		request, separator = append(request, separator+crumb...), "; "
	}
	return append(request, "\r\n\r\n"...)
}

// A headerEncoder compresses the requests of one connection as Chrome does: every field but the path is indexed,
// each cookie is a field of its own, and strings are Huffman-coded.
type headerEncoder struct {
	table         *hpack.Encoder
	block         bytes.Buffer
	before, after []hpack.HeaderField // the path
}

func (b *Browser) newEncoder(client int, host, token string) *headerEncoder {
	method := "GET"
	if b.Body > 0 {
		method = "POST"
	}
	e := &headerEncoder{before: fields(":method", method, ":authority", host, ":scheme", "https"), after: b.Headers(client, host, token)}
	e.table = hpack.NewEncoder(&e.block)
	e.table.SetMaxDynamicTableSizeLimit(headerTableSize)
	return e
}

// Headers returns the header fields of a client's requests to host, without the pseudo-headers. token may be empty.
func (b *Browser) Headers(client int, host, token string) []hpack.HeaderField {
	accept, mode, dest := "*/*", "no-cors", b.Dest
	switch dest {
	case "document":
		accept, mode = "text/html,application/xhtml+xml,application/xml;q=0.9,image/avif,image/webp,image/apng,*/*;q=0.8", "navigate"
	case "image":
		accept = "image/avif,image/webp,image/apng,image/svg+xml,image/*,*/*;q=0.8"
	case "script":
	case eventSource:
		accept, mode, dest = "text/event-stream", "cors", "empty"
	default:
		mode, dest = "cors", "empty"
	}
	list := fields("sec-ch-ua", `"Chromium";v="140", "Not=A?Brand";v="24", "Google Chrome";v="140"`, "sec-ch-ua-mobile", "?0",
		"sec-ch-ua-platform", `"Windows"`, "user-agent", userAgent, "accept", accept, "sec-fetch-site", "same-origin", "sec-fetch-mode", mode,
		"sec-fetch-dest", dest, "referer", "https://"+host+"/", "accept-encoding", acceptEncoding, "accept-language", acceptLanguage, "priority", "u=1, i")
	if b.Body > 0 {
		list = append(list, fields("content-length", strconv.Itoa(b.Body), "content-type", "text/plain", "origin", "https://"+host)...)
	}
	if token != "" {
		list = append(list, fields("authorization", "Bearer "+token)...)
	}
	for _, crumb := range b.cookies(client) {
		list = append(list, fields("cookie", crumb)...)
	}
	return list
}

// eventSource is the Dest of the clients of mode Events.
const eventSource = "events"

func fields(pairs ...string) (list []hpack.HeaderField) {
	for i := 0; i < len(pairs); i += 2 {
		list = append(list, hpack.HeaderField{Name: pairs[i], Value: pairs[i+1]})
	}
	return list
}

// encode returns the header block of a request, which is valid until the next call.
func (e *headerEncoder) encode(path string) []byte {
	const unindexedPath, huffman = 0x04, 0x80 // RFC 7541 §6.2.2, which package hpack cannot be asked for
	e.block.Reset()
	e.write(e.before)
	e.block.Write(hpack.AppendHuffmanString([]byte{unindexedPath, huffman | byte(hpack.HuffmanEncodeLength(path))}, path))
	e.write(e.after)
	return e.block.Bytes()
}

func (e *headerEncoder) write(list []hpack.HeaderField) {
	for _, f := range list {
		_ = e.table.WriteField(f) // to memory
	}
}
