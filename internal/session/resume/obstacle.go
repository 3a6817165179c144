package resume

import (
	"bytes"
	"net/http"
	"slices"

	"github.com/kzfast/kzfast/internal/httpproto/http1"
)

// An Obstacle is the reason why a streamed response is not resumable.
type Obstacle uint8

// The reasons why a response is not resumable. Their order is part of the upgrade snapshot.
const (
	PassiveClient Obstacle = iota // the request does not show that the client can resume
	WrongStatus
	OpenUpload // the response began before the end of the request body
	Encoded    // the body has a content coding that the client does not decode itself
	HasTrailers
	Cacheable  // a cache could store the response, and with it the session's secret
	BackendIDs // the backend sends its own event IDs, so it is responsible for resumption
	NumObstacles
)

// String returns the label of the obstacle in metrics.
func (o Obstacle) String() string {
	return [NumObstacles]string{"client", "status", "upload", "encoding", "trailers", "cacheable", "backend_ids"}[o]
}

// A Candidate is a response that may become a [Stream], with what is known of its request.
type Candidate struct {
	Status int
	Fields []http1.Field

	GetsIDs     bool // the gateway would add its own event IDs; see [Terms.GetsIDs]
	CountsBytes bool // the client resumes by byte offset ([BeginBytes])
	DecodesGzip bool // the client decompresses a gzip body itself
	IsUploading bool
}

// Qualifies reports whether the response can become a [Stream]. If it is a streamed response that cannot, the reason is
// counted in stats.
func (c *Candidate) Qualifies(stats *Stats) bool {
	contentType, _ := http1.Find(c.Fields, "Content-Type")
	isEvents := http1.IsMediaType(contentType, "text/event-stream")
	if !isEvents && !c.isStreamed(contentType) {
		return false
	}
	var why Obstacle
	switch coding := contentCoding(c.Fields); {
	case !c.CountsBytes && (!isEvents || !c.GetsIDs):
		why = PassiveClient
	case c.Status != http.StatusOK && (!c.CountsBytes || !hasWholeBody(c.Status)):
		why = WrongStatus
	case c.IsUploading:
		why = OpenUpload
	case !isEvents && isCacheable(c.Fields):
		why = Cacheable
	case !isEvents && (hasField(c.Fields, "Trailer") || isGRPC(contentType)):
		why = HasTrailers
	case coding != nil && (!c.DecodesGzip || !http1.EqualFold(coding, "gzip") || len(contentType) == 0):
		why = Encoded
	default:
		return true
	}
	stats.Unresumable[why].Add(1)
	return false
}

// recordTypes are the media types, besides text/event-stream, that are meant for streaming.
var recordTypes = []string{"application/x-ndjson", "application/ndjson", "application/jsonl", "application/json-seq", "application/stream+json"}

// isStreamed reports whether the response looks like a stream. It must have no Content-Length, and either have a
// streaming media type or go to a client that has asked to resume by byte offset.
func (c *Candidate) isStreamed(contentType []byte) bool {
	if hasField(c.Fields, "Content-Length") {
		return false
	}
	return c.CountsBytes && hasWholeBody(c.Status) || slices.ContainsFunc(recordTypes, func(t string) bool { return http1.IsMediaType(contentType, t) })
}

func hasWholeBody(status int) bool { return status >= http.StatusOK && status < http.StatusNoContent }

func hasField(fields []http1.Field, name string) bool {
	_, ok := http1.Find(fields, name)
	return ok
}

// isGRPC reports whether contentType is gRPC, whose responses end in trailers without announcing them. gRPC-Web does
// not count, because it carries them in the body.
func isGRPC(contentType []byte) bool {
	name, _, _ := bytes.Cut(contentType, []byte{'+'})
	return http1.IsMediaType(name, "application/grpc")
}

// contentCoding returns the comma-separated content codings of a response, or nil if it has none besides identity.
func contentCoding(fields []http1.Field) (list []byte) {
	for _, f := range fields {
		switch {
		case !http1.EqualFold(f.Name, "Content-Encoding") || http1.IsOneOf(f.Value, "", "identity"):
		case list == nil:
			list = f.Value
		default:
			list = slices.Concat(list, []byte{','}, f.Value)
		}
	}
	return list
}

// isCacheable reports whether a response has a validator or a lifetime, and may be stored.
func isCacheable(fields []http1.Field) (cacheable bool) {
	for _, f := range fields {
		cacheable = cacheable || http1.IsOneOf(f.Name, "ETag", "Last-Modified") || http1.EqualFold(f.Name, "Expires") && !http1.IsOneOf(f.Value, "0", "-1")
		if !http1.EqualFold(f.Name, "Cache-Control") {
			continue
		}
		for directive := range bytes.SplitSeq(f.Value, []byte{','}) {
			name, value, _ := bytes.Cut(bytes.TrimSpace(directive), []byte{'='})
			if http1.EqualFold(name, "no-store") {
				return false
			}
			cacheable = cacheable || http1.IsOneOf(name, "max-age", "s-maxage") && string(value) != "0"
		}
	}
	return cacheable
}
