// Package bypass finds what a valid configuration leaves open by mistake, and names a URL that gets through. It reads the
// configuration and the served directories, and sends no request.
//
// Access rules belong to accepts, whereas what they protect is a target: a path of a backend, a directory, or a service
// behind a balancer. Two accepts may lead to one target:
//
//	/admin/  (login) ─────────────▶ app:3000 /admin/
//	/api/    (open)  ─▶ app:3000 /  ───────────▲        /api/admin/ needs no login
//
// A URL is reported if its accept has only some of the other's rules, and no other accept of its host takes the URL. An
// accept with different rules, or one that leads below the protected path, is taken to be deliberate.
package bypass
