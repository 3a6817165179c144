package gateway

import "testing"

var strippingProxies = redirectingProxy("/app/", "/", "") + redirectingProxy("/bare", "/", "") + redirectingProxy("/shop/", "/context/", "") +
	redirectingProxy("/told/", "/", "<kz:prefix.header>X-Forwarded-Prefix</kz:prefix.header>") +
	redirectingProxy("/back/", "/", "<kz:location.paths>back-end</kz:location.paths>") +
	redirectingProxy("/public/", "/", "<kz:location.paths>public</kz:location.paths>")

func TestPublicLocationStaysBehindAProxy(t *testing.T) {
	t.Parallel()
	const sso, proxied = "Redirect-To: PUBLIC/sso/login", "X-Forwarded-For: 192.0.2.1"
	onEachProtocol(t, strippingProxies, func(r *redirectRig) {
		for _, sign := range []string{proxied, "Forwarded: for=192.0.2.1", "X-Forwarded-Proto: https", "X-Real-IP: 192.0.2.1", "Via: 1.1 ingress"} {
			r.expect("GET /app/", "PUBLIC/sso/login", sso, sign)
			r.expect("GET /told/", "PUBLIC/sso/login", sso, sign)
		}
		r.expect("GET /app/", "PUBLIC/", "Redirect-To: PUBLIC/", proxied)
		r.expect("GET /app/sso/login", "PUBLIC/sso/login", sso, proxied)
		r.expect("GET /public/", "PUBLIC/sso/login", sso)
		r.expect("GET /shop/", "PUBLIC/context/x", "Redirect-To: PUBLIC/context/x", proxied, "X-Forwarded-Prefix: /context")

		r.expect("GET /app/", "PUBLIC/app/sso/login", sso)
		r.expect("GET /app/", "PUBLIC/app/sso/login", sso, proxied, "Kz-Relayed-Client: none") // a member is no proxy
		r.expect("GET /back/", "PUBLIC/back/sso/login", sso, proxied)
		r.expect("GET /bare/", "PUBLIC/bare/sso/login", sso, proxied)
		r.expect("GET /shop/", "PUBLIC/shop/x", "Redirect-To: PUBLIC/context/x", proxied)
		r.expect("GET /app/docs?q", "PUBLIC/app/docs/?q", "Redirect-To: PUBLIC/docs/?q", proxied)
		r.expect("GET /app/docs/", "PUBLIC/app/docs", "Redirect-To: PUBLIC/docs", proxied)
	})
	onEachProtocol(t, redirectingProxy("/app/", "/", "<kz:trusted.proxies>127.0.0.1</kz:trusted.proxies>"), func(r *redirectRig) {
		r.expect("GET /app/", "PUBLIC/sso/login", sso)
		r.expect("GET /app/", "PUBLIC/sso/login", sso, proxied, "Kz-Relayed-Client: none")
	})
}

func TestPrefixInALocationIsNotDoubled(t *testing.T) {
	t.Parallel()
	onEachProtocol(t, strippingProxies, func(r *redirectRig) {
		r.expect("GET /app/", "PUBLIC/app/login", "Redirect-To: BACKEND/app/login")
		r.expect("GET /told/", "PUBLIC/told/login", "Redirect-To: BACKEND/told/login")
		r.expect("GET /public/", "PUBLIC/public/login", "Redirect-To: BACKEND/public/login")
		r.expect("GET /public/", "PUBLIC/public/login", "Redirect-To: BACKEND/login")

		r.expect("GET /back/", "PUBLIC/back/back/login", "Redirect-To: BACKEND/back/login")
		r.expect("GET /bare/", "PUBLIC/bare/bare/login", "Redirect-To: BACKEND/bare/login")
		r.expect("GET /app/app", "PUBLIC/app/app/", "Redirect-To: BACKEND/app/")
	})
}
