package acme

import (
	"crypto/ed25519"
	"encoding/json"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/caddyserver/certmagic"

	"github.com/kzfast/kzfast/internal/testutil/recorded"
	"github.com/kzfast/kzfast/internal/testutil/testkit"
)

const sampleHost = "gw.test"

// sampleManager holds a certificate for sampleHost and claims its renewal. The key's seed is all zeros, so it is no secret.
func sampleManager(respond func([]byte) []byte) *Manager {
	key := ed25519.NewKeyFromSeed(make([]byte, ed25519.SeedSize))
	m := New(asking(respond))
	m.replica.receive("other", map[string]bundle{sampleHost: {
		Chain: markObtained(sign(sampleHost, key.Public(), -time.Hour, time.Hour), nil),
		Key:   testkit.Must(certmagic.PEMEncodePrivateKey(key)),
		Meta:  testkit.Must(json.Marshal(certmagic.CertificateResource{SANs: []string{sampleHost}})),
	}})
	m.replica.setSchedule(sampleHost, schedule{Stale: 1, Challenge: "http-01", Reason: "the reason"}.afterFailedValidation(time.Now(), firstRevalidation))
	m.replica.rank = "the rank"
	m.replica.setClaim(sampleHost, true)
	return m
}

// The challenges and the revision in the adverts of the latest release are understood.
func TestRecordedChallenges(t *testing.T) {
	recorded.Test(t, recorded.Format{Name: "acme-challenges", Write: func() []byte {
		m := New(Options{})
		m.board.change(func() {
			recorded.Fill("challenges", &m.board.own, nil)
			m.board.revision = "the revision"
		})
		return m.State()
	}, Read: func(b []byte) (any, error) {
		board := newBoard(nil)
		err := board.hear("other", b)
		return board.others["other"], err
	}, Other: map[string]string{"Unheard": "it stands in for a missing advert, and is never sent"}})
}

// So are their requests for certificates. A bubble always starts at the same time, so the samples never expire.
func TestRecordedRequest(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		recorded.Test(t, recorded.Format{Name: "acme-request", Write: func() (sent []byte) {
			m := sampleManager(func(q []byte) []byte { sent = q; return []byte("{}") })
			testkit.Must(m.replica.fetch(t.Context(), "other", sampleHost))
			return sent
		}, Read: func(b []byte) (any, error) {
			var q request
			if err := json.Unmarshal(b, &q); err != nil {
				return nil, err
			}
			var a response
			err := json.Unmarshal(sampleManager(nil).Respond(b), &a)
			return map[string]any{"request": q, "claim": a.Claim, "is up to date": len(a.Bundles) == 0}, err
		}})
	})
}

// So are their responses. Loading has a sample of its own, because it makes the reader ignore the other fields.
func TestRecordedResponse(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		q := request{Directory: UnreachableCA, Host: sampleHost}
		recorded.Test(t, recorded.Format{Name: "acme-response", Write: func() []byte {
			r := sampleManager(nil).replica
			r.setLoaded()
			a := r.respond(q)
			a.More = true // without the bulk of maxBundles certificates
			return testkit.Must(json.Marshal(a))
		}, Read: func(b []byte) (any, error) {
			asked := 0
			r := New(asking(func([]byte) []byte { asked++; return b })).replica
			claim, err := r.fetch(t.Context(), "other", sampleHost)
			values := map[string]any{"claim": claim, "asks for more": asked > 1, "versions": r.versions(""), "schedules": r.schedules}
			if e := r.get(sampleHost); e.isValid() { // it is adopted only with the matching key
				values["chain"], values["meta"] = e.Chain, e.Meta
			}
			return values, err
		}})
		recorded.Test(t, recorded.Format{Name: "acme-response-loading", Write: func() []byte {
			return New(asking(nil)).Respond(testkit.Must(json.Marshal(q)))
		}, Read: func(b []byte) (any, error) {
			_, err := New(asking(func([]byte) []byte { return b })).replica.fetch(t.Context(), "other", sampleHost)
			return map[string]any{"loading": strings.Contains(fmt.Sprint(err), "still reading")}, nil
		}})
	})
}
