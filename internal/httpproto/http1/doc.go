// Package http1 reads and writes HTTP/1.x heads on byte slices.
//
// It never does I/O, never reads a clock and never starts a goroutine. Bodies
// are the caller's; a [Body] tells their content from what delimits it.
//
//	GET /echo?x=1 HTTP/1.1 CRLF      HTTP/1.1 302 Found CRLF
//	Host: h:8001 CRLF                Location: http://h:8002/echo CRLF
//	CRLF                             CRLF
//	(body)                           (body)
//	└ a Request                      └ a Response when read, a Reply when written
//
// A parser is given all bytes that have come so far and answers 0 until the
// blank line is among them. What it accepts has one meaning only: two lengths,
// a bare line feed or a ".." in the path are errors.
//
//	n, err := r.Parse(received, http1.Limits{})
//	var refused *http1.StatusError
//	switch {
//	case errors.As(err, &refused):
//		reply.Refuse(refused) // then close the connection
//	case n > 0:
//		reply.Fail(404, "")
//	}
//	out = reply.Append(out)
package http1
