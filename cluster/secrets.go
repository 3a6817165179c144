package cluster

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"strings"
	"sync/atomic"
	"time"
)

// A secret exchange is one request and its response, for data that only holders of the cluster key may see. It is
// secured like a call between members, but with separate keys, so nothing that the admin API forwards can reach it.
// Each side ends its message by closing its half of the TLS connection.
const (
	secretByte     = 0x53
	secretTimeout  = 10 * time.Second // for the whole exchange
	maxSecretBytes = 16 << 20
)

type secrets struct {
	*memberTLS
	handler atomic.Pointer[func([]byte) []byte]
}

// HandleSecrets sets respond as the handler for other members' calls of [Cluster.AskSecret], replacing the previous
// one. respond may be called concurrently, and is never called in a cluster without a key. If it is nil, all requests
// are refused.
func (c *Cluster) HandleSecrets(respond func(request []byte) []byte) {
	if len(c.o.Keys) > 0 {
		c.calls.secrets.handler.Store(&respond)
	}
}

func (x *secrets) take(s *stream) {
	defer s.Close()
	respond := x.handler.Load()
	if respond == nil || *respond == nil {
		return
	}
	t := tls.Server(s, x.serverConfig)
	_ = t.SetDeadline(time.Now().Add(secretTimeout))
	if t.Handshake() != nil {
		return
	}
	s.known()
	if request, err := readSecret(t); err == nil {
		_ = writeSecret(t, (*respond)(request)) // the requesting member reports the error
	}
}

// AskSecret sends request to the member with the given ID, and returns its response, which a broken connection may have
// truncated. Both members prove the cluster key first.
func (c *Cluster) AskSecret(ctx context.Context, id string, request []byte) ([]byte, error) {
	name := strings.TrimPrefix(id, idOf(""))
	switch {
	case len(c.o.Keys) == 0:
		return nil, errors.New("the cluster has no key")
	case !c.isOnline(name):
		return nil, errors.New("no such member is online")
	}
	s, err := c.mux.dial(name, linkDialTimeout)
	if err != nil {
		return nil, err
	}
	defer s.Close()
	defer context.AfterFunc(ctx, func() { s.Close() })()
	t := tls.Client(s, c.calls.secrets.clientConfig(name))
	_ = t.SetDeadline(time.Now().Add(secretTimeout))
	if _, err := s.Write([]byte{secretByte}); err != nil {
		return nil, err
	}
	if err := writeSecret(t, request); err != nil {
		return nil, explainCall(err)
	}
	return readSecret(t)
}

func writeSecret(t *tls.Conn, message []byte) error {
	if _, err := t.Write(message); err != nil {
		return err
	}
	return t.CloseWrite()
}

func readSecret(t *tls.Conn) ([]byte, error) {
	message, err := io.ReadAll(io.LimitReader(t, maxSecretBytes+1))
	if len(message) > maxSecretBytes {
		return nil, fmt.Errorf("message exceeds %d bytes", maxSecretBytes)
	}
	return message, err
}
