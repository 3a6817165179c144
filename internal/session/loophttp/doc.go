// Package loophttp defines the interfaces between the HTTP server and the services that serve plain requests on the
// event loops. A [Handler] receives each request as a [RequestContext], and returns a [RequestHandler] that holds its
// state for the request.
package loophttp
