package client

import (
	"net/http"
	"net/url"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/kzfast/kzfast/wsproto"
)

// An affinityJar can withhold a balancer's affinity cookie until the balancer sets another. It deletes nothing from the
// jar that it wraps, which the application may share with other clients.
type affinityJar struct {
	http.CookieJar
	isWithheld atomic.Bool
}

// Cookies implements [http.CookieJar].
func (j *affinityJar) Cookies(u *url.URL) []*http.Cookie {
	cookies := j.CookieJar.Cookies(u)
	if j.isWithheld.Load() {
		return slices.DeleteFunc(slices.Clone(cookies), isAffinityCookie)
	}
	return cookies
}

// SetCookies implements [http.CookieJar].
func (j *affinityJar) SetCookies(u *url.URL, cookies []*http.Cookie) {
	j.CookieJar.SetCookies(u, cookies)
	if slices.ContainsFunc(cookies, isAffinityCookie) {
		j.isWithheld.Store(false)
	}
}

func isAffinityCookie(c *http.Cookie) bool {
	return strings.HasPrefix(strings.TrimPrefix(strings.TrimPrefix(c.Name, "__Host-"), "__Secure-"), "gwha-")
}

// noteEnd records how a connection has ended. If the gateway or its backend has failed, the next attempt prefers other
// members of the cluster.
func (d *dialer) noteEnd(conn *Conn, lasted time.Duration, served bool, err error) {
	d.last = err
	code := closeCode(err)
	hasFailed := isBackendFailure(code, lasted < d.o.Retry.Stable, served)
	if hasFailed {
		d.jar.isWithheld.Store(true)
	}
	isTurnedAway := code == wsproto.CodeTryAgainLater && !served
	if hasFailed || isTurnedAway || code == wsproto.CodeAbnormal {
		d.blame(conn.addr)
	}
}

// isBackendFailure reports whether the close code shows that the backend failed right after the connection opened. Code
// 1013 (Try Again Later) does not count, because a backend may send it while it prepares to serve this client.
func isBackendFailure(code wsproto.Code, wasBrief, served bool) bool {
	switch code {
	case wsproto.CodeInternalError, wsproto.CodeBadGateway:
		return wasBrief
	case wsproto.CodeServiceRestart:
		return wasBrief && !served
	default:
		return false
	}
}
