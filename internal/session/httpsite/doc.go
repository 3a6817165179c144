// Package httpsite has the interfaces between the HTTP server and the services that answer plain requests on the event
// loops: a [Site] gets each request as a [Visit], and a [Visitor] is its state for that request.
package httpsite
