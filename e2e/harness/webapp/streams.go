//go:build linux

package webapp

import (
	"fmt"
	"io"
	"net/http"
)

const (
	eventStream = "text/event-stream"
	ndjson      = "application/x-ndjson"

	sentence   = "Grüße from the model" // what the tokens add up to
	livePieces = 40
)

// tokens formats each token of [sentence].
func tokens(format string) (pieces []string) {
	for _, token := range []string{"Grüße", " from", " the", " model"} {
		pieces = append(pieces, fmt.Sprintf(format, token))
	}
	return pieces
}

// A stream is a response whose pieces are flushed one by one.
type stream struct {
	contentType string
	pieces      []string
}

// streams are served below /api/streams/NAME/. The first three are mocks of model APIs.
var streams = map[string]stream{
	"openai": {eventStream + "; charset=utf-8", append(
		tokens(`data: {"id":"c1","object":"chat.completion.chunk","choices":[{"index":0,"delta":{"content":%q}}]}`+"\n\n"),
		"data: [DONE]\n\n")},
	"gemini":    {eventStream, tokens(`data: {"candidates":[{"index":0,"content":{"role":"model","parts":[{"text":%q}]}}]}` + "\r\n\r\n")},
	"anthropic": {eventStream, anthropicEvents()},
	"tokens":    {eventStream, tokens("data: {\"text\":%q}\n\n")},
	"comments":  {eventStream, append([]string{": connected\n\n"}, tokens(": ping\n\ndata: {\"text\":%q}\n\n")...)},
	"numbered":  {eventStream, []string{"data: hello\n\n", "id: 1\ndata: one\n\n", "id: 2\nevent: end\ndata: two\n\n"}},
	"split":     {eventStream, []string{"retry: 60000\n\nda", "ta: one\ndata: tw", "o\n", "\nevent: end\ndata: three\n\n", "data: unfinished"}},
	"ndjson":    {ndjson, tokens("{\"text\":%q}\n")},
	"text":      {"text/plain; charset=utf-8", tokens("%s")},
	"tiny":      {"application/json", []string{"{}"}},
}

func anthropicEvents() []string {
	event := func(name, fields string) string {
		return fmt.Sprintf("event: %s\ndata: {\"type\":%[1]q%s}\n\n", name, fields)
	}
	events := []string{
		event("message_start", `,"message":{"id":"m1","type":"message","role":"assistant","content":[],"usage":{"input_tokens":1}}`),
		event("content_block_start", `,"index":0,"content_block":{"type":"text","text":""}`),
		event("ping", ""),
	}
	events = append(events, tokens(event("content_block_delta", `,"index":0,"delta":{"type":"text_delta","text":%q}`))...)
	return append(events,
		event("content_block_stop", `,"index":0`),
		event("message_delta", `,"delta":{"stop_reason":"end_turn"},"usage":{"output_tokens":4}`),
		event("message_stop", ""))
}

// liveFormats have the content type and the format of one piece of a live stream.
var liveFormats = map[string]struct{ contentType, piece string }{
	"events": {eventStream, "data: {\"token\":%d}\n\n"},
	"ndjson": {ndjson, `{"model":"mock","created_at":"2026-01-01T00:00:00Z","token":%d,"done":false}` + "\n"},
}

func (d *deployment) addStreams(mux *http.ServeMux) {
	mux.HandleFunc("/api/streams/{name}/", func(w http.ResponseWriter, r *http.Request) {
		s := streams[r.PathValue("name")]
		w.Header().Set("Content-Type", s.contentType)
		for _, piece := range s.pieces {
			io.WriteString(w, piece)
			w.(http.Flusher).Flush()
		}
	})
	// A live stream sends a piece only when the client has the one before, so it stalls if anything buffers it.
	mux.HandleFunc("/api/live/{format}/{ending}", func(w http.ResponseWriter, r *http.Request) {
		format := liveFormats[r.PathValue("format")]
		w.Header().Set("Content-Type", format.contentType)
		for i := range livePieces {
			fmt.Fprintf(w, format.piece, i)
			w.(http.Flusher).Flush()
			select {
			case <-d.received:
			case <-r.Context().Done():
				return
			}
		}
		switch r.PathValue("ending") {
		case "crash":
			panic(http.ErrAbortHandler)
		case "leave":
			<-r.Context().Done()
			select {
			case d.left <- struct{}{}:
			default:
			}
		}
	})
}
