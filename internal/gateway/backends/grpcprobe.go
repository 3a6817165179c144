package backends

import (
	"bytes"
	"compress/gzip"
	"compress/zlib"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"

	"github.com/kzfast/kzfast/conf"
	"github.com/kzfast/kzfast/internal/httpproto/http1"
	"github.com/kzfast/kzfast/internal/upstream"
)

const (
	grpcCheckPath = "/grpc.health.v1.Health/Check"
	// grpcPrefixLen is the size of a gRPC message's prefix: a compression flag and the length.
	grpcPrefixLen = 5
	// maxHealthResponse limits how much of a gRPC health check response is read. A normal message is only two bytes
	// long.
	maxHealthResponse = 4 << 10
	// serving is the one healthy value of HealthCheckResponse.status.
	serving = 1
)

var servingStatuses = map[uint64]string{0: "UNKNOWN", 2: "NOT_SERVING", 3: "SERVICE_UNKNOWN"}

// checkGRPC calls grpc.health.v1.Health/Check on conn, a connection to the backend u. With kz:connect.probe, the
// backend must report SERVING. Otherwise any response passes, even UNIMPLEMENTED.
func checkGRPC(ctx context.Context, conn net.Conn, c *conf.Service, u conf.URI, usesTLS bool) error {
	service, isStrict := conf.ParseGRPCProbe(c.Upstream().Probe)
	target := url.URL{Scheme: "http", Host: u.Authority(), Path: grpcCheckPath}
	if usesTLS {
		target.Scheme = "https"
	}
	request, err := http.NewRequestWithContext(ctx, http.MethodPost, target.String(), bytes.NewReader(healthRequest(service)))
	if err != nil {
		return err
	}
	request.Header = http.Header{"Content-Type": {"application/grpc"}, "Te": {"trailers"}}
	for _, h := range withProbeHeaders(c, []conf.Header{{Name: "Host", Value: conf.ProbeHost(c, u)}, {Name: "User-Agent", Value: http1.Agent}}) {
		request.Header.Add(h.Name, h.Value)
	}
	request.Host = request.Header.Get("Host") // net/http sends this field in place of the header
	response, err := http2Over(conn).RoundTrip(request)
	if err != nil {
		return err
	}
	defer response.Body.Close()
	switch {
	case isStrict:
		return expectServing(response)
	case upstream.IsVerification(ctx):
		return serverError(response.StatusCode)
	}
	return nil
}

// http2Over returns an HTTP/2 transport that sends one request over conn. If the backend uses TLS, conn must already be
// a TLS connection.
func http2Over(conn net.Conn) *http.Transport {
	conns := make(chan net.Conn, 1)
	conns <- conn
	close(conns)
	dial := func(context.Context, string, string) (net.Conn, error) {
		if conn, ok := <-conns; ok {
			return conn, nil
		}
		return nil, upstream.BadResponse("it refused the call")
	}
	t := &http.Transport{DialContext: dial, DialTLSContext: dial, DisableCompression: true, Protocols: new(http.Protocols)}
	t.Protocols.SetUnencryptedHTTP2(true)
	return t
}

// healthRequest returns an encoded grpc.health.v1 HealthCheckRequest for the named service, including the gRPC length
// prefix.
func healthRequest(service string) []byte {
	var message []byte
	if service != "" {
		message = append(binary.AppendUvarint([]byte{1<<3 | wireBytes}, uint64(len(service))), service...)
	}
	return withPrefix(message)
}

func withPrefix(message []byte) []byte {
	return append(binary.BigEndian.AppendUint32([]byte{0}, uint32(len(message))), message...)
}

// decompress returns body with its message uncompressed. Some servers compress although the client has offered no
// encoding.
func decompress(body []byte, encoding string) (_ []byte, err error) {
	if len(body) < grpcPrefixLen || body[0] != 1 {
		return body, nil
	}
	var r io.Reader = bytes.NewReader(body[grpcPrefixLen:])
	switch encoding {
	case "gzip":
		r, err = gzip.NewReader(r)
	case "deflate":
		r, err = zlib.NewReader(r)
	default:
		return nil, fmt.Errorf("its response has the grpc-encoding %.32q, and only gzip and deflate are supported", encoding)
	}
	if err == nil {
		body, err = io.ReadAll(io.LimitReader(r, maxHealthResponse))
	}
	if err != nil || len(body) == maxHealthResponse {
		return nil, errHealthResponse
	}
	return withPrefix(body), nil
}

func expectServing(r *http.Response) error {
	if r.StatusCode != http.StatusOK {
		return upstream.BadResponse("it responded to " + conf.GRPCHealth + " with HTTP status " + r.Status)
	}
	body, err := io.ReadAll(io.LimitReader(r.Body, maxHealthResponse))
	if err != nil {
		return err
	}
	trailers := r.Trailer
	if r.Header.Get("Grpc-Status") != "" {
		trailers = r.Header
	}
	if code := trailers.Get("Grpc-Status"); code != "0" {
		return upstream.BadResponse(fmt.Sprintf("it responded to %s with grpc-status %.8q: %.64q", conf.GRPCHealth, code, trailers.Get("Grpc-Message")))
	}
	if body, err = decompress(body, r.Header.Get("Grpc-Encoding")); err != nil {
		return upstream.BadResponse(err.Error())
	}
	status, err := parseHealthResponse(body)
	switch name, isKnown := servingStatuses[status]; {
	case err != nil:
		return upstream.BadResponse(err.Error())
	case status == serving:
		return nil
	case isKnown:
		return upstream.BadResponse("it reports " + name)
	}
	return upstream.BadResponse(fmt.Sprintf("it reports the serving status %d", status))
}

// These are the wire types of Protocol Buffers.
const (
	wireVarint  = 0
	wireFixed64 = 1
	wireBytes   = 2
	wireFixed32 = 5
)

var errHealthResponse = errors.New("its response is no HealthCheckResponse")

// parseHealthResponse returns field 1 of the one uncompressed message in body, and skips any other.
func parseHealthResponse(body []byte) (status uint64, err error) {
	if len(body) < grpcPrefixLen || body[0] != 0 || int64(binary.BigEndian.Uint32(body[1:])) != int64(len(body)-grpcPrefixLen) {
		return 0, errHealthResponse
	}
	for r := bytes.NewBuffer(body[grpcPrefixLen:]); r.Len() > 0; {
		var value, skipped uint64
		key, keyErr := binary.ReadUvarint(r)
		switch key & 7 {
		case wireVarint:
			value, err = binary.ReadUvarint(r)
		case wireBytes:
			skipped, err = binary.ReadUvarint(r)
		case wireFixed64:
			skipped = 8
		case wireFixed32:
			skipped = 4
		default:
			err = errHealthResponse
		}
		if keyErr != nil || err != nil || skipped > uint64(r.Len()) {
			return 0, errHealthResponse
		}
		if r.Next(int(skipped)); key == 1<<3|wireVarint {
			status = value
		}
	}
	return status, nil
}
