package conf

import (
	"strings"
	"time"

	"github.com/kzfast/kzfast/internal/session/mode"
	"golang.org/x/net/http/httpguts"
)

// ResumeOptions let the clients of a proxy or an http.proxy continue their sessions on another connection.
type ResumeOptions struct {
	Grace  time.Duration `conf:"kz:client.grace"` // 0 off
	Window int64         `conf:"kz:client.window"`

	Silence time.Duration `conf:"kz:client.silence"` // 0 off

	Credentials mode.Credentials `conf:"kz:client.credentials"`
}

var resumingClients = needing("kz:client.grace", "add that, or remove it", func(s *Service) bool { return s.ResumeOptions().Grace > 0 })

var resumeRows = []Entry{
	row("kz:client.grace", Interval, "0", "How long a [resumable](../resumable-streams.md) event stream or WebSocket waits for a client that has lost its connection, such as `30 s`. 0 turns resumption off").on(webSocketAccepts.or(httpProxies)),
	row("kz:client.window", Size, "256k", "Bytes that are kept for a resumable client in each direction, from `4k` to `4M`").zeroIsDefault().on(resumingClients),
	row("kz:client.silence", Interval, "4 s", "Silence of a resumable WebSocket's client after which its [grace period begins](client-libraries.md#slow-links), although the connection seems open. With 0 it begins when the kernel gives up, after about 100 s").on(resumingClients),
	row("kz:client.credentials", Name, "any", "[What a client must repeat](event-streams.md#credentials) to resume its session: `any`, `auto`, `none`, or a list of `cookie:NAME`, `header:NAME` and `query:NAME`").withKeywords("any", "auto", none).reading(credentialList).on(resumingClients),
}

var eventIDsRow = oneOf("kz:client.event.ids", "accept", "[Which readers](event-streams.md#who-gets-event-ids) of an event stream get IDs to resume it by. `accept`: those that send `Accept: text/event-stream`. `all` breaks some SDKs, such as Gemini's",
	means("all", mode.IDsForAll), means("accept", mode.IDsByAccept), means("none", mode.NoIDs)).on(resumingClients)

var credentialList = &syntax{forms: "any, auto, none, or a list such as cookie:sid, header:Authorization, query:token", parse: parseCredentials}

func parseCredentials(text string) (any, bool) {
	c := mode.Credentials{Explicit: text != "auto" && text != "any", Any: text == "any"}
	if !c.Explicit || text == none {
		return c, true
	}
	lists := map[string]*[]string{"cookie": &c.Cookies, "header": &c.Headers, "query": &c.Params}
	items := strings.Fields(strings.ReplaceAll(text, ",", " "))
	for _, item := range items {
		place, name, _ := strings.Cut(item, ":")
		list := lists[strings.ToLower(place)]
		if list == nil || !httpguts.ValidHeaderFieldName(name) {
			return c, false
		}
		*list = append(*list, name)
	}
	return c, len(items) > 0
}

// ResumeOptions returns zero for a type of service that has none.
func (s *Service) ResumeOptions() ResumeOptions {
	switch {
	case s.Proxy != nil:
		return s.Proxy.Resume
	case s.HTTPProxy != nil:
		return s.HTTPProxy.Resume
	}
	return ResumeOptions{}
}

// The bounds of kz:client.window. A return is sent up to twice the window at once, which must fit the send queue.
const (
	minWindow = 4 << 10
	maxWindow = 4 << 20
)

func (l *loader) checkClientWindow(n *node, s *Service, p settings) {
	if o := s.ResumeOptions(); o.Window < minWindow || o.Window > maxWindow {
		l.errorf(p.pos("kz:client.window"), "E-4", "%s: <kz:client.window> %s is out of range; write a size from 4k to 4M", l.service(n), shown(p.text("kz:client.window")))
	}
}

// ParseInterval reads a duration as a configuration writes it, such as 30, 30s or 1.5 min.
func ParseInterval(text string) (d time.Duration, ok bool) { return parseInterval(text) }
