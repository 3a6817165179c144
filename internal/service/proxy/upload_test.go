package proxy

import (
	"io"
	"net"
	"testing"
	"testing/synctest"
)

// A finishedBackend has sent its FIN, and reads on.
type finishedBackend struct {
	net.Conn
	isReset bool
}

func (*finishedBackend) Read([]byte) (int, error)    { return 0, io.EOF }
func (*finishedBackend) Write(p []byte) (int, error) { return len(p), nil }
func (b *finishedBackend) CloseWithReset()           { b.isReset = true }

func TestStalledRequestBodyResetsATCPBackend(t *testing.T) {
	for _, stalls := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			body, client := io.Pipe()
			defer func() { _ = client.Close() }()
			if !stalls {
				_ = client.Close()
			}
			backend := new(finishedBackend)
			err := (&tcpExchange{backend: backend}).run(t.Context(), io.Discard, newUpload(body), nil)
			if err != nil || backend.isReset != stalls {
				t.Errorf("the body stalls: %v; the backend is reset: %v; error %v", stalls, backend.isReset, err)
			}
		})
	}
}
