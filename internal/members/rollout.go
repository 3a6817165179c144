package members

import (
	"strings"
	"time"

	"github.com/kzfast/kzfast/balance"
)

// templateHashVariable has the label pod-template-hash if the member is a pod of a Kubernetes Deployment. The hash is
// part of the name of each pod with the same template. It is no option, because pods of all revisions read one file.
const templateHashVariable = "KZFAST_POD_TEMPLATE_HASH"

// IsRollingOut reports whether a Service leads both to pods of this member's revision and to others, so that a client
// that moves now may arrive at a pod that stops next. A draining pod gets clients until its linger is over.
func (m *Members) IsRollingOut(linger time.Duration) bool {
	if m.templateHash == "" {
		return false
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	var same, different bool
	for _, o := range m.others {
		if o.advert != nil && (o.state == balance.Up || o.state == balance.Draining && time.Since(o.since) < linger) {
			isSibling := strings.Contains(o.name, m.templateHash)
			same, different = same || isSibling, different || !isSibling
		}
	}
	return same && different
}
