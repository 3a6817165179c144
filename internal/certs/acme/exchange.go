package acme

import (
	"context"
	"encoding/json"
	"errors"
	"maps"
	"time"
)

// A request asks a member for the certificates that it has in a newer version. Other releases read requests and
// responses, so fields may only be added.
type request struct {
	Directory string           `json:"directory"`
	Host      string           `json:"host,omitempty"` // empty for all
	Versions  map[string]int64 `json:"versions,omitempty"`

	Obtained  map[string]int64    `json:"obtained,omitempty"` // breaks ties between equal versions
	Schedules map[string]schedule `json:"schedules,omitempty"`
}

// wants reports whether b would replace the requester's certificate of host.
func (q request) wants(host string, b *bundle) bool {
	if q.Host != "" && q.Host != host || !b.isValid() {
		return false
	}
	obtained, breaksTies := q.Obtained[host]
	return b.version() > q.Versions[host] || breaksTies && b.version() == q.Versions[host] && b.obtained > obtained
}

// A response holds private keys. It must never be logged.
type response struct {
	Directory string            `json:"directory"`
	Bundles   map[string]bundle `json:"bundles,omitempty"`
	More      bool              `json:"more,omitempty"`    // maxBundles was reached
	Claim     string            `json:"claim,omitempty"`   // the member's rank, if it claims the requested host
	Loading   bool              `json:"loading,omitempty"` // the member has not read its certificate directory yet

	Schedules map[string]schedule `json:"schedules,omitempty"`
}

// maxBundles keeps a response to about a megabyte.
const maxBundles = 128

// Respond returns the response to another member's [Options].Ask. The response holds private keys, so that member must
// have proved that it has the cluster key.
func (m *Manager) Respond(message []byte) []byte {
	var q request
	if m.o.Ask == nil || json.Unmarshal(message, &q) != nil {
		return nil
	}
	text, _ := json.Marshal(m.replica.respond(q)) // strings and bytes always encode
	return text
}

func (r *replica) respond(q request) response {
	a := response{Directory: r.o.Directory, Bundles: make(map[string]bundle)}
	if q.Directory != a.Directory {
		return a
	}
	r.mergeSchedules(q.Schedules)
	r.mu.Lock()
	defer r.mu.Unlock()
	a.Schedules = r.schedulesOf(q.Host) // read under the same lock as the claim, which is withdrawn after they change
	a.Loading = !r.loaded
	if time.Now().Before(r.claims[q.Host]) {
		a.Claim = r.rank
	}
	for host, e := range r.entries {
		if !q.wants(host, e.bundle) {
			continue
		}
		if a.More = len(a.Bundles) == maxBundles; a.More {
			break
		}
		a.Bundles[host] = *e.bundle
	}
	return a
}

// fetch asks member for newer certificates and schedules of host, or of all hosts if host is empty, and stores them. It
// returns the member's rank if that member wants to order the certificate of host, and otherwise "".
func (r *replica) fetch(ctx context.Context, member, host string) (claim string, err error) {
	for {
		q := r.request(host)
		text, _ := json.Marshal(q) // strings and numbers always encode
		if text, err = r.o.Ask(ctx, member, text); err != nil {
			return "", err
		}
		var a response
		switch {
		case json.Unmarshal(text, &a) != nil:
			return "", errors.New("its response is incomplete or malformed")
		case a.Loading:
			return "", errors.New("it is still reading its certificate directory")
		case a.Directory != r.o.Directory:
			if r.logged.First(member, time.Now()) {
				r.log.Warn("certificates are not shared with a member that uses another CA", "member", member, "remedy", "give both the same <kz:directory>")
			}
			return "", nil
		}
		r.mergeSchedules(a.Schedules)
		r.receive(member, a.Bundles)
		if now := r.request(host); !a.More || maps.Equal(q.Versions, now.Versions) && maps.Equal(q.Obtained, now.Obtained) {
			return a.Claim, nil
		}
	}
}

// receive verifies and adopts the certificates of a response.
func (r *replica) receive(member string, bundles map[string]bundle) {
	changed := false
	for host, b := range bundles {
		if err := b.verify(host); err != nil {
			if r.logged.First(member+host, time.Now()) {
				r.log.Warn("certificate of another member rejected", "host", host, "member", member, "reason", err, "remedy", "check the clocks of both members")
			}
		} else if r.adopt(host, &b) {
			changed = true
			r.log.Info("certificate received", "host", host, "member", member, "until", b.leaf.NotAfter)
		}
	}
	if !changed {
		return
	}
	if r.o.Received != nil {
		r.o.Received()
	}
	r.announce()
}

// A reply is the result of a fetch from one member.
type reply struct {
	member, claim string
	err           error
}

// fetchAll fetches from the members of [board.sharers] concurrently.
func (r *replica) fetchAll(ctx context.Context, members map[string]string, host string) (replies []reply) {
	done := make(chan reply, len(members))
	for member, revision := range members {
		if revision == "" {
			done <- reply{member: member, err: errors.New("it has sent no advert yet")}
			continue
		}
		go func() {
			claim, err := r.fetch(ctx, member, host)
			done <- reply{member, claim, err}
		}()
	}
	for range members {
		replies = append(replies, <-done)
	}
	return replies
}
