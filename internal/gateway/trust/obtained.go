package trust

import (
	"fmt"
	"time"

	"github.com/kzfast/kzfast/internal/admin/api"
	"github.com/kzfast/kzfast/internal/admin/metrics"
	"github.com/kzfast/kzfast/internal/gateway/operators/report"
)

// firstOrder is the time allowed for the first ACME order. A missing certificate raises an alarm only after this time,
// or once an order has failed.
const firstOrder = 20 * time.Second

// NotShared is the message for a cluster that uses ACME but has no cluster key.
const NotShared = "members do not share ACME certificates, because the cluster has no key; give it a <kz:key-file>"

// obtainedHosts returns the hosts whose certificates are obtained by ACME.
func (st *Stores) obtainedHosts() []string {
	if st.ACME == nil || st.Keys == nil {
		return nil
	}
	return st.ACME.Hosts()
}

// RefreshKeys puts certificates that have come from other members into service.
func (st *Stores) RefreshKeys() {
	if st.Keys != nil {
		st.Keys.Refresh()
	}
}

// Ready returns an error while a starting member lacks a certificate that it may still get from another member. st may
// be nil.
func (st *Stores) Ready() error {
	if st == nil {
		return nil
	}
	for _, host := range st.obtainedHosts() {
		if st.ACME.IsFetching() && st.Keys.Fault(host) != nil {
			return fmt.Errorf("the member is asking the others for the certificate of %s", host)
		}
	}
	return nil
}

// IsFetching reports whether this member is still fetching a certificate from other members, so that [Stores.Ready]
// would fail. Once the fetch is over, it is cheap enough to call for every TLS handshake.
func (st *Stores) IsFetching() bool {
	return st.ACME != nil && st.ACME.IsFetching() && st.Ready() != nil
}

// missing returns an alarm for each host without a certificate. Expired certificates are reported separately.
func (st *Stores) missing() (list []api.Trouble) {
	for _, host := range st.obtainedHosts() {
		if st.Keys.Covers(host) {
			continue
		}
		cause, lasts := st.ACME.Failure(host), time.Duration(0)
		if cause == "" {
			cause, lasts = "the first order has not finished", firstOrder
		}
		list = append(list, api.Trouble{Lasts: lasts, Alarm: api.Alarm{
			Name: "certificate_missing", Severity: api.Critical, About: host,
			Text:   fmt.Sprintf("there is no certificate for %s, so its TLS clients cannot connect: %s", host, cause),
			Remedy: "check that this member reaches the CA and can write to <kz:storage>, and that the CA reaches the host on port 443 or 80; kzfast retries by itself",
		}})
	}
	return list
}

func (st *Stores) checkObtained() (list []api.Finding) {
	for _, t := range st.missing() {
		list = append(list, report.Finding(t.Severity, `see "certificate missing"`, "there is none for %s", t.About))
	}
	if c := st.cfg.Cluster; c != nil && len(c.Keys) == 0 && len(st.obtainedHosts()) > 0 {
		list = append(list, api.Finding{Text: NotShared}) // only informational, since the members may share a disk
	}
	return list
}

func (st *Stores) measureObtained(e metrics.Emitter) {
	for _, host := range st.obtainedHosts() {
		e.Value(metrics.CertificateMissing, report.Number(!st.Keys.Covers(host)), host)
	}
}
