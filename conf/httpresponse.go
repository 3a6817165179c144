package conf

import (
	"mime"
	"net/http"
	"strings"
)

// FixedResponseProperties of type http.response.
type FixedResponseProperties struct {
	Status  int `conf:"status-code"`
	Content Content
}

const inlineBody = "kz:body"

var httpResponseType = &serviceType{
	name: "http.response", needs: "accept", takes: usual,
	accepts: httpSchemes,
	properties: blockOf("http.response properties",
		row("status-code", Integer, "200", "HTTP status of the [fixed response](responses.md#fixed-responses)").within(200, 599),
		row("kz:body", Text, "", "Body of the response, without the indentation that its lines share"),
		row("kz:body.file", Path, "", "File with the body, of at most 1 MiB. It is read at the start and at each reload"),
		row("kz:content.type", Name, "", "`Content-Type` of the response").unset("by the file's extension, or `text/plain`"),
	).with(responseRows...).inAnyOrder().fills(FixedResponseProperties{}),
	check: (*loader).checkFixedResponse,
}

func (l *loader) checkFixedResponse(n *node, s *Service, p settings) {
	r := s.FixedResponse
	switch {
	case p.has("kz:body") && p.has("kz:body.file"):
		l.errorf(p.pos("kz:body.file"), "KZ-16", "%s: <kz:body> and <kz:body.file> exclude each other; remove one", l.service(n))
	case p.has("kz:body"):
		r.Content = *newContent("text/plain", []byte(dedent(p.text("kz:body"))))
	case p.has("kz:body.file"):
		if content := l.readContent(n, p.node("kz:body.file"), p.text("kz:body.file")); content != nil {
			r.Content = *content
		}
	}
	if p.has("kz:content.type") {
		r.Content.Type = p.text("kz:content.type")
		if mediaType, _, err := mime.ParseMediaType(r.Content.Type); err != nil || !strings.Contains(mediaType, "/") || !isFieldValue(r.Content.Type) {
			l.errorf(p.pos("kz:content.type"), "KZ-16", "%s: <kz:content.type> %q is not a media type; write one such as text/html; charset=utf-8", l.service(n), shown(r.Content.Type))
		}
	}
	hasNoBody := r.Status == http.StatusNoContent || r.Status == http.StatusResetContent || r.Status == http.StatusNotModified
	if hasNoBody && len(r.Content.Body) > 0 {
		l.errorf(p.pos("status-code"), "KZ-16", "%s: a response with status %d cannot have a body; remove the body, or use 200", l.service(n), r.Status)
	}
}
