package access

import (
	"crypto/hkdf"
	"crypto/hmac"
	"crypto/rand"
	"crypto/sha256"
	"encoding/hex"
	"math"
	"net/http"
	"slices"
	"time"

	"github.com/lestrrat-go/jwx/v3/jwa"
	"github.com/lestrrat-go/jwx/v3/jwt"

	"github.com/kzfast/kzfast/internal/admin/api"
)

// How long an operator stays logged in.
const (
	idleTime  = 30 * time.Minute // without a request
	loginTime = 12 * time.Hour   // in all
)

// passRenewal is how old a pass must be for a request to renew it.
const passRenewal = time.Minute

// A pass is the content of an operator's cookie: it says who has logged in. The server stores none. The
// signature proves it, on every member that has the cluster's keys.
type pass struct {
	id    string // of the login; the same in all renewals
	user  string
	role  api.Role
	since time.Time // of the login; a cookie has it in seconds with a fraction
	until time.Time

	// account is the state of the user's account that the login depends on; see [Users]. For an invitation, it is the link's folder.
	// It derives from the password, so a cookie has only its seal, and account is set once that has been verified.
	account, seal string
}

// renewed gives a pass that is good for another [idleTime], but not beyond the end of the login.
func (p pass) renewed(now time.Time) pass {
	p.until = now.Add(idleTime)
	if end := p.since.Add(loginTime); p.until.After(end) {
		p.until = end
	}
	return p
}

// lastCall is when a stream that began with the pass has to end. The browser's cookie is still good then, so
// the browser connects again and gets a new one.
func (p pass) lastCall(now time.Time) time.Time {
	if early := p.until.Add(-passRenewal); now.Before(early) {
		return early
	}
	return p.until
}

// passes signs and reads the passes of operators.
type passes struct {
	signers []signer
	secret  []byte // that they were made of without a key of the cluster
	logouts
}

// A signer signs passes with one key. Each key has its own cookie, so that gateways without a common key do
// not disturb each other. While a cluster changes its key, members have several, in different orders,
// and a browser gets a pass of each.
type signer struct {
	cookie string // its name
	key    []byte
}

// newPasses derives its keys from those of the cluster. Without one it makes
// them of secret, or of a new one if that is nil: then the passes are good
// at this member until it stops; a reload does not change that.
func newPasses(cluster [][]byte, secret []byte) *passes {
	o := &passes{logouts: logouts{ended: make(map[string]time.Time)}}
	if len(cluster) == 0 {
		if len(secret) == 0 {
			secret = make([]byte, sha256.Size)
			rand.Read(secret) // never fails
		}
		o.secret, cluster = secret, [][]byte{secret}
	}
	for _, key := range cluster {
		own, err := hkdf.Key(sha256.New, key, nil, "kzfast passes of operators", sha256.Size)
		if err != nil {
			panic(err) // 32 bytes are never too many
		}
		// The name tells nothing about the key: it is derived in its own way.
		name, _ := hkdf.Key(sha256.New, own, nil, "name of the cookie", 4)
		o.signers = append(o.signers, signer{"kzfast-" + hex.EncodeToString(name), own})
	}
	return o
}

// passAudience is in every pass, so that nothing else that the key signs is taken for one.
const passAudience = "kzfast operators"

// open begins a login.
func (o *passes) open(user string, role api.Role, now time.Time) pass {
	return pass{id: rand.Text(), user: user, role: role, since: now}.renewed(now)
}

// seal returns a keyed hash of the account of p, from which no password can be guessed without the key.
func (s signer) seal(p pass) string {
	mac := hmac.New(sha256.New, s.key)
	mac.Write([]byte("account\n" + p.id + "\n" + p.account))
	return hex.EncodeToString(mac.Sum(nil)[:16])
}

// verify compares the account of p with that which users have today, and returns p with it. ok is false if the user
// has been removed, or the account has changed since the login. A pass without a seal needs only its role.
func (o *passes) verify(p pass, users Users) (_ pass, ok bool) {
	if users == nil {
		return p, false
	}
	p.account, ok = users.Account(p.user, p.role)
	return p, ok && o.hasAccount(p)
}

// hasAccount reports whether p was sealed with p.account, or has no seal.
func (o *passes) hasAccount(p pass) bool {
	return p.seal == "" || slices.ContainsFunc(o.signers, func(s signer) bool { return s.seal(p) == p.seal })
}

func (s signer) sign(p pass) (string, error) {
	claims := jwt.NewBuilder().Audience([]string{passAudience}).JwtID(p.id).Subject(p.user).Expiration(p.until).
		Claim("role", string(p.role)).Claim("since", float64(p.since.UnixMicro())/1e6)
	if p.account != "" {
		claims.Claim("account", s.seal(p))
	}
	t, err := claims.Build()
	if err != nil {
		return "", err
	}
	text, err := jwt.Sign(t, jwt.WithKey(jwa.HS256(), s.key))
	return string(text), err
}

// read gives the pass of a cookie, if it is good.
func (o *passes) read(text string, now time.Time) (p pass, ok bool) {
	if len(text) > maxPassBytes {
		return p, false
	}
	for _, s := range o.signers {
		t, err := jwt.Parse([]byte(text), jwt.WithKey(jwa.HS256(), s.key), jwt.WithAudience(passAudience),
			jwt.WithRequiredClaim(jwt.ExpirationKey), jwt.WithClock(jwt.ClockFunc(func() time.Time { return now })))
		if err != nil {
			continue
		}
		var role string
		var since float64
		p.id, _ = t.JwtID()
		p.user, _ = t.Subject()
		p.until, _ = t.Expiration()
		if t.Get("role", &role) != nil || t.Get("since", &since) != nil {
			return p, false
		}
		_ = t.Get("account", &p.seal) // it is optional
		p.role, p.since = api.Role(role), time.UnixMicro(int64(math.Round(since*1e6)))
		return p, p.role.Known() && now.Before(p.since.Add(loginTime)) && !o.hasEnded(p.id)
	}
	return p, false
}

// find gives the pass of a browser. If it has several, the latest login counts.
func (o *passes) find(r *http.Request, now time.Time) (last pass, ok bool) {
	for _, s := range o.signers {
		for _, c := range r.CookiesNamed(s.cookie) {
			if p, good := o.read(c.Value, now); good && (!ok || p.since.After(last.since)) {
				last, ok = p, true
			}
		}
	}
	return last, ok
}

// maxPassBytes is more than any pass has: names are at most maxNameBytes long.
const maxPassBytes = 4096
