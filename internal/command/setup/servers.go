package setup

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/kzfast/kzfast/internal/util/secrets"
)

// Behind sets the backends from the user's answer: echo, the name of a broker's protocol, or the URIs of one or more
// servers of one kind, separated by commas or spaces. Each may be limited to some paths: /api,/ws=http://app:3000.
func (p *Plan) Behind(answer string) error {
	list := splitServers(answer)
	var routes []backEnd
	var paths []string // paths collects the paths until their server is named.
	for i, text := range list {
		if strings.HasPrefix(text, "/") {
			path, server, named := strings.Cut(text, "=")
			if paths, text = append(paths, path), server; !named {
				continue
			}
		}
		if paths == nil {
			paths = []string{"/"}
		}
		for _, path := range paths {
			var err error
			routes, err = addServer(routes, path, text)
			if c := (*Correction)(nil); errors.As(err, &c) {
				list[i] = strings.TrimSuffix(list[i], text) + c.Answer
				c.Answer = strings.Join(list, ",")
			}
			if err != nil {
				return err
			}
		}
		paths = nil
	}
	if paths != nil && strings.Contains(paths[0], ".sock") {
		return fmt.Errorf("%s has no scheme; write unix:%[1]s for an HTTP server on a Unix socket", paths[0])
	}
	if paths != nil {
		return fmt.Errorf("%s has no backend; write %[1]s=http://localhost:3000", paths[0])
	}
	p.Warnings = catchAllWarnings(answer)
	return p.setRoutes(routes)
}

// catchAllWarnings warns of /api=A,B if B could share the path with A. It reads like two servers for /api, but B gets
// all other paths. After a space, which also joins the values of a repeated flag, B clearly stands by itself.
func catchAllWarnings(answer string) (warnings []string) {
	for word := range strings.FieldsSeq(strings.ReplaceAll(answer, ", ", ",")) {
		list := splitServers(word)
		for i, second := range list[1:] {
			path, first, hasPath := strings.Cut(list[i], "=")
			if !hasPath || path == "/" || !strings.HasPrefix(path, "/") || strings.HasPrefix(second, "/") {
				continue
			}
			routes, _ := addServer(nil, path, first) // The caller has parsed it.
			if _, err := addServer(routes, path, second); err == nil {
				warnings = append(warnings, secrets.Hide(fmt.Sprintf(
					"--behind: %s gets all other paths, not %s; write %[2]s=%[1]s to share %[2]s with %[3]s, or /=%[1]s if that is intended", second, path, first)))
			}
		}
	}
	return warnings
}

// addServer adds a server to the route of a path, which it creates if necessary.
func addServer(routes []backEnd, path, text string) ([]backEnd, error) {
	route, err := parseRoute(path)
	if err != nil {
		return nil, err
	}
	b, err := parseBackEnd(text, route)
	if err != nil {
		return nil, err
	}
	if b.Route = route; route != "" {
		b.Path = "/"
	}
	i := slices.IndexFunc(routes, func(r backEnd) bool { return strings.TrimSuffix(r.Route, "/") == strings.TrimSuffix(route, "/") })
	if i < 0 {
		return append(routes, b), nil
	}
	switch all := &routes[i]; {
	case all.Route != route:
		return nil, fmt.Errorf("%s and %s take the same requests; write both alike", all.Route, route)
	case b.Connect == "" || b.Type != all.Type || b.Stream() != all.Stream() || b.GRPC() != all.GRPC():
		return nil, fmt.Errorf("%s and %s cannot share clients; name servers of one kind: all http, all grpc, all ws or all tcp, or give one a path, as in /ws=%[2]s", cmp.Or(all.Connect, all.Name), text)
	case slices.Contains(all.Connects(), b.Connect):
		return nil, fmt.Errorf("%s is listed twice; name each server once", text)
	default:
		all.Others = append(all.Others, b.Connect)
		return routes, nil
	}
}

// splitServers splits a list of backends at spaces and commas, and returns at least one item. A comma within a URL
// query is a separator only if a scheme follows.
func splitServers(answer string) (list []string) {
	for word := range strings.FieldsSeq(answer) {
		inQuery := false
		for item := range strings.SplitSeq(strings.TrimSuffix(word, ","), ",") {
			switch {
			case inQuery && !strings.Contains(item, "://"):
				list[len(list)-1] += "," + item
			case item != "":
				list, inQuery = append(list, item), strings.Contains(item, "?")
			}
		}
	}
	if len(list) == 0 {
		return []string{answer}
	}
	return list
}

// Connects returns the URIs of all servers.
func (b backEnd) Connects() []string {
	if b.Connect == "" {
		return nil
	}
	return append([]string{b.Connect}, b.Others...)
}

// ConnectPolicy returns the value of kz:connect.policy, or "" for the default. One server can be sticky too, because
// its name may resolve to several.
func (p *Plan) ConnectPolicy() string {
	switch {
	case p.Sticky && p.back.Connect != "":
		return "hash"
	case len(p.back.Others) == 0 && p.StickyCookie() == "":
		return ""
	case p.back.HTTP() && (p.back.Pool == nil || !p.back.Pool.hasWebSockets):
		return "round-robin"
	}
	return "least-connections"
}

// Handover sets kz:handover. An empty answer and "never" turn it off.
func (p *Plan) Handover(answer string) error {
	mode := strings.ToLower(strings.TrimSpace(answer))
	switch {
	case mode == "" || mode == "never":
		mode = ""
	case !slices.Contains([]string{"resume", "restart", "any-end"}, mode):
		return fmt.Errorf("%q is not a mode; use resume for servers that pass on their state, and restart or any-end for stateless ones", answer)
	case !slices.ContainsFunc(p.Services(), (*Plan).CanHandOver):
		return errors.New("handover needs a ws:// backend, or an http:// backend that is not behind a firewall")
	}
	p.handover = mode
	return nil
}

// CanHandOver reports whether clients can stay connected while a server restarts.
func (p *Plan) CanHandOver() bool {
	return p.back.WebSocket() || p.back.isHTTPProxy() && !p.Firewall
}

// HandoverMode returns the value of kz:handover, or "" for none.
func (p *Plan) HandoverMode() string {
	if !p.CanHandOver() {
		return ""
	}
	return p.handover
}
