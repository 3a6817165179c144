// Package auth decides whether the credentials of a request belong to a user
// of a realm and whether that user may enter.
//
//	Authorization ─▶ scheme of the realm? ─▶ login modules ─▶ principals ⊇ required roles? ─▶ OK
//	                   │ no: challenge         │ no             │ no
//	                   ▼                       ▼                ▼
//	                  401           Basic kinds 401, others 403
//
// A client that has shown a certificate gets to the login modules without the header.
//
// Everything here is safe for any goroutine once built. The modules for user files and
// certificates are pure functions of immutable values; the others ask a server, and take their time. The rules are those of
// config.md §11.3 and §13 and protocol.md §3.5.
package auth
