package cluster

import (
	"bytes"
	"fmt"

	"github.com/kzfast/kzfast/internal/snapshot/formats"
)

// tagAttachment is the field tag of the data that [Cluster.Attach] stores in a member's gossip record.
const tagAttachment = 1

// Attach stores a copy of b in this member's gossip record, for [Cluster.Attachments] on other members. Unlike a change
// of the member's advert, it causes no event, and a new member can read it as soon as [Start] returns. If b and the
// advert together exceed [MaxAdvert], Attach returns an error, and b is left out until it fits.
func (c *Cluster) Attach(b []byte) error {
	err := c.reg.attach(bytes.Clone(b))
	c.changed()
	return err
}

// Attachments returns what the other online members have attached, the oldest member first. The bytes are read-only.
func (c *Cluster) Attachments() (list [][]byte) {
	members := c.Members()
	c.reg.mu.Lock()
	defer c.reg.mu.Unlock()
	for _, m := range members {
		if s := c.reg.slots[nameOf(m.Addr)]; s != nil && s.rec != nil && len(s.rec.attachment) > 0 {
			list = append(list, s.rec.attachment)
		}
	}
	return list
}

func (r *registry) attach(b []byte) error {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.own.state == stateLeaving {
		return nil
	}
	r.attachment = b
	r.set(r.own.stamp.next(), stateUp, r.own.advert)
	if len(r.own.attachment) < len(b) {
		return fmt.Errorf("attachment of %d bytes, limit %d", len(b), MaxAdvert-len(r.own.advert))
	}
	return nil
}

// withAttachment adds the attachment b to a record that has not been published yet, if it fits. It returns r.
func (r *record) withAttachment(b []byte) *record {
	if len(b) > 0 && len(r.advert)+len(b) <= MaxAdvert {
		r.raw, r.attachment = formats.AppendText(r.raw, tagAttachment, b), b
	}
	return r
}

// attachmentIn returns the attachment among the fields of a record. Malformed fields are ignored, as in earlier
// releases.
func attachmentIn(fields []byte) (b []byte) {
	_ = formats.Each(fields, func(tag uint64, v []byte) error {
		if tag == tagAttachment {
			b = v
		}
		return nil
	})
	return b
}
