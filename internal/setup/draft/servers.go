package draft

import (
	"errors"
	"fmt"
	"slices"
	"strings"
)

// Behind takes the answer to what is behind the gateway: echo, the name of a broker's protocol, or the URIs of one or more
// servers of one kind, separated by commas or spaces.
func (p *Plan) Behind(answer string) error {
	list := splitServers(answer)
	var all backEnd
	for i, text := range list {
		b, err := parseBackEnd(text)
		var c *Correction
		if errors.As(err, &c) {
			list[i] = c.Answer
			c.Answer = strings.Join(list, ",")
		}
		switch {
		case err != nil:
			return err
		case i == 0:
			all = b
		case b.Connect == "" || b.Type != all.Type || b.Stream() != all.Stream():
			return fmt.Errorf("%s and %s cannot share clients; name servers of one kind: all http, all ws or all tcp", list[0], text)
		case slices.Contains(all.Connects(), b.Connect):
			return fmt.Errorf("%s is listed twice; name each server once", text)
		default:
			all.Others = append(all.Others, b.Connect)
		}
	}
	p.back = all
	return nil
}

// splitServers returns at least one item. A comma in a query separates only if a scheme follows.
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

// ConnectPolicy returns the value of kz:connect.policy, or "" for the default. One server can be sticky too, because its name
// may resolve to several.
func (p *Plan) ConnectPolicy() string {
	switch {
	case p.Sticky && p.back.Connect != "":
		return "hash"
	case len(p.back.Others) == 0:
		return ""
	case p.back.HTTP():
		return "round-robin"
	}
	return "least-connections"
}

// Handover takes the value of kz:handover, or nothing.
func (p *Plan) Handover(answer string) error {
	mode := strings.ToLower(strings.TrimSpace(answer))
	switch {
	case mode == "" || mode == "never":
		mode = ""
	case !slices.Contains([]string{"resume", "restart", "any-end"}, mode):
		return fmt.Errorf("%q is not a mode; use resume for servers that pass on their state, and restart or any-end for stateless ones", answer)
	case !p.CanHandOver():
		return errors.New("handover needs a ws:// backend, or an http:// backend that is not behind a firewall")
	}
	p.handover = mode
	return nil
}

// CanHandOver reports whether clients can stay connected while a server restarts.
func (p *Plan) CanHandOver() bool { return p.back.WebSocket() || p.back.HTTP() && !p.Firewall }

// HandoverMode returns the value of kz:handover, or "" for none.
func (p *Plan) HandoverMode() string { return p.handover }
