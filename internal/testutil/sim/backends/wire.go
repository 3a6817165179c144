//go:build linux

package backends

import (
	"bytes"
	"fmt"
	"io"

	"github.com/gobwas/ws"
)

// maxMessageBytes is the size of the largest message, and floodBytes that of a response that exceeds all windows.
const maxMessageBytes, floodBytes = 80 << 10, 320 << 10

// appendBody ends an HTTP head, and appends the body.
func appendBody(head, body []byte, chunked bool) []byte {
	if !chunked || len(body) == 0 {
		return append(fmt.Appendf(head, "Content-Length: %d\r\n\r\n", len(body)), body...)
	}
	return fmt.Appendf(head, "Transfer-Encoding: chunked\r\n\r\n%x\r\n%s\r\n0\r\n\r\n", len(body), body)
}

// readAll is [io.ReadAll] for a body whose size is known.
func readAll(r io.Reader, size int) ([]byte, error) {
	b := bytes.NewBuffer(make([]byte, 0, size+bytes.MinRead))
	_, err := b.ReadFrom(r)
	return b.Bytes(), err
}

func appendFrame(dst []byte, op ws.OpCode, payload []byte, masked bool) []byte {
	frame := ws.NewFrame(op, true, payload)
	if masked {
		frame = ws.MaskFrame(frame)
	}
	b := bytes.NewBuffer(dst)
	must(ws.WriteFrame(b, frame))
	return b.Bytes()
}

// readMessage returns the next whole message or Close frame.
func readMessage(r io.Reader) (op ws.OpCode, payload []byte, err error) {
	for {
		header, err := ws.ReadHeader(r)
		if err != nil {
			return 0, nil, err
		}
		if header.Length > maxMessageBytes {
			return 0, nil, fmt.Errorf("a frame of %d bytes", header.Length)
		}
		part, err := readBytes(r, int(header.Length))
		if err != nil {
			return 0, nil, err
		}
		if header.Masked {
			ws.Cipher(part, header.Mask, 0)
		}
		switch header.OpCode {
		case ws.OpPing, ws.OpPong:
			continue
		case ws.OpContinuation:
			payload = append(payload, part...)
		default:
			op, payload = header.OpCode, part
		}
		if header.Fin {
			return op, payload, nil
		}
	}
}
