package acme

import (
	"crypto/ed25519"
	"crypto/rand"
	"crypto/x509"
	"encoding/base64"
	"encoding/json"
	"encoding/pem"
	"fmt"
	"math/big"
	"net/http"
	"net/http/httptest"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/mholt/acmez/v3/acme"

	"github.com/kzfast/kzfast/internal/testutil/testkit"
)

const fakeURL = "https://ca.test"

// A fakeCA speaks enough of RFC 8555 and RFC 9773 for the real client, without a network, so that it works in virtual time.
// It verifies no signatures.
type fakeCA struct {
	mu sync.Mutex

	offers      []string                   // challenge types
	problem     func(kind string) string   // why a validation fails, or ""
	validating  func()                     // is called when a validation begins; may be nil
	refusal     int                        // the status of responses to new orders, or 0
	retryAfter  string                     // their header
	midnight    bool                       // certificates start at the beginning of the day
	revoked     int                        // certificates up to this serial number are due
	age         time.Duration              // of new certificates
	deactivated bool                       // the account
	isDown      func(resource string) bool // whether a request gets 503, with retryAfter; may be nil

	orders   []*fakeOrder
	requests []time.Time // for new orders, also refused ones
	failures []time.Time // of validations
	issued   int
}

type fakeOrder struct {
	host, kind, problem string
	ends                time.Time // of the validation
	chain               []byte
}

func newFakeCA() *fakeCA {
	return &fakeCA{offers: []string{acme.ChallengeTypeHTTP01, acme.ChallengeTypeTLSALPN01}, problem: func(string) string { return "" }}
}

// with runs fn while the CA serves no request.
func (ca *fakeCA) with(fn func()) {
	ca.mu.Lock()
	defer ca.mu.Unlock()
	fn()
}

type object = map[string]any

func (ca *fakeCA) RoundTrip(r *http.Request) (*http.Response, error) {
	if err := r.Context().Err(); err != nil {
		return nil, err
	}
	var jws struct{ Payload string }
	if r.Body != nil {
		json.NewDecoder(r.Body).Decode(&jws)
	}
	w := httptest.NewRecorder()
	w.Header().Set("Replay-Nonce", rand.Text())
	w.Header().Set("Content-Type", "application/json")
	ca.with(func() {
		if body := ca.serve(w, strings.Split(r.URL.Path, "/")[1:], testkit.Must(base64.RawURLEncoding.DecodeString(jws.Payload))); body != nil {
			json.NewEncoder(w).Encode(body)
		}
	})
	return w.Result(), nil
}

func (ca *fakeCA) serve(w http.ResponseWriter, path []string, payload []byte) any {
	var q struct {
		Identifiers []acme.Identifier
		CSR         string
	}
	json.Unmarshal(payload, &q)
	if ca.isDown != nil && ca.isDown(path[0]) {
		w.Header().Set("Content-Type", "application/problem+json")
		w.Header().Set("Retry-After", ca.retryAfter)
		w.WriteHeader(http.StatusServiceUnavailable)
		return acme.Problem{Type: acme.ProblemTypeServerInternal, Detail: "down for maintenance"}
	}
	switch path[0] {
	case "directory":
		return object{"newNonce": fakeURL + "/nonce", "newAccount": fakeURL + "/account", "newOrder": fakeURL + "/new", "renewalInfo": fakeURL + "/ari"}
	case "nonce":
		return nil
	case "account":
		if ca.deactivated {
			w.Header().Set("Content-Type", "application/problem+json")
			w.WriteHeader(http.StatusForbidden)
			return acme.Problem{Type: acme.ProblemTypeUnauthorized, Detail: "this account is deactivated"}
		}
		w.Header().Set("Location", fakeURL+"/account")
		return object{"status": "valid"}
	case "ari":
		_, serial, _ := strings.Cut(path[1], ".")
		start := time.Now().Add(50 * 24 * time.Hour)
		if int(testkit.Must(base64.RawURLEncoding.DecodeString(serial))[0]) <= ca.revoked {
			start = time.Now().Add(-2 * time.Hour)
		}
		return object{"suggestedWindow": object{"start": start, "end": start.Add(time.Hour)}}
	case "new":
		if ca.requests = append(ca.requests, time.Now()); ca.refusal != 0 {
			w.Header().Set("Content-Type", "application/problem+json")
			w.Header().Set("Retry-After", ca.retryAfter)
			w.WriteHeader(ca.refusal)
			return acme.Problem{Type: acme.ProblemTypeRateLimited, Detail: "come back later"}
		}
		ca.orders = append(ca.orders, &fakeOrder{host: q.Identifiers[0].Value})
		id := strconv.Itoa(len(ca.orders) - 1)
		w.Header().Set("Location", fakeURL+"/order/"+id)
		return object{"status": "pending", "identifiers": q.Identifiers, "authorizations": []string{fakeURL + "/authz/" + id}, "finalize": fakeURL + "/finalize/" + id}
	}
	o := ca.orders[testkit.Must(strconv.Atoi(path[1]))]
	switch path[0] {
	case "authz":
		return ca.authorization(o, path[1])
	case "challenge":
		o.kind, o.problem, o.ends = path[2], ca.problem(path[2]), time.Now().Add(time.Second)
		if o.problem != "" {
			ca.failures = append(ca.failures, o.ends)
		}
		if ca.validating != nil {
			ca.validating()
		}
		return object{"status": "processing"}
	case "finalize":
		o.chain = ca.sign(testkit.Must(x509.ParseCertificateRequest(testkit.Must(base64.RawURLEncoding.DecodeString(q.CSR)))))
		return object{"status": "valid", "certificate": fakeURL + "/chain/" + path[1]}
	}
	w.Header().Set("Content-Type", "application/pem-certificate-chain")
	w.Write(o.chain)
	return nil
}

func (ca *fakeCA) authorization(o *fakeOrder, id string) acme.Authorization {
	name, isWildcard := strings.CutPrefix(o.host, "*.")
	a := acme.Authorization{Status: acme.StatusPending, Identifier: acme.Identifier{Type: "dns", Value: name}, Wildcard: isWildcard}
	if o.kind != "" && !time.Now().Before(o.ends) {
		a.Status = acme.StatusValid
	}
	for _, kind := range ca.offers {
		c := acme.Challenge{Type: kind, URL: fmt.Sprintf("%s/challenge/%s/%s", fakeURL, id, kind), Token: "token" + id}
		if a.Status != acme.StatusPending && kind == o.kind && o.problem != "" {
			a.Status, c.Error = acme.StatusInvalid, &acme.Problem{Type: o.problem, Detail: "the name leads elsewhere"}
		}
		a.Challenges = append(a.Challenges, c)
	}
	return a
}

// sign returns a chain of two certificates.
func (ca *fakeCA) sign(r *x509.CertificateRequest) []byte {
	ca.issued++
	start := time.Now().Add(-ca.age)
	if ca.midnight {
		start = start.Truncate(24 * time.Hour)
	}
	key := ed25519.NewKeyFromSeed(make([]byte, ed25519.SeedSize))
	c := &x509.Certificate{
		SerialNumber: big.NewInt(int64(ca.issued)), DNSNames: r.DNSNames, AuthorityKeyId: []byte{1},
		NotBefore: start, NotAfter: start.Add(90 * 24 * time.Hour),
	}
	der := testkit.Must(x509.CreateCertificate(rand.Reader, c, c, r.PublicKey, key))
	return slices.Concat(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der}), sign("intermediate.test", key.Public(), 0, 90*24*time.Hour))
}
