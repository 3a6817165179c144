// Package httpsite defines the interfaces between the HTTP server and the services that serve plain requests on the
// event loops. A [Site] receives each request as a [Visit], and returns a [Visitor] that holds its state for the
// request.
package httpsite
