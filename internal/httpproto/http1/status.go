package http1

import (
	"errors"
	"fmt"
	"strconv"
)

// A StatusError ends a request before the upgrade. Status, Reason and Headers
// are what the client is told; Err is for our log only.
type StatusError struct {
	Status  int
	Reason  string
	Headers []Field // extra header lines in any order
	Err     error
}

// Error returns the status line and the cause.
func (e *StatusError) Error() string {
	s := strconv.Itoa(e.Status) + " " + e.Reason
	if e.Err != nil {
		s += ": " + e.Err.Error()
	}
	return s
}

// Unwrap returns Err.
func (e *StatusError) Unwrap() error { return e.Err }

// ReasonPhrase returns the phrase that our answers carry for a status, with
// the odd ones of protocol.md §1.3, and "" for an unknown status.
func ReasonPhrase(status int) string {
	if status < 0 || status >= len(reasons) {
		return ""
	}
	return reasons[status]
}

var reasons = [...]string{
	100: "Continue",
	101: "Switching Protocols",
	200: "OK",
	201: "Created",
	202: "Accepted",
	203: "Non-Authorative Information",
	204: "No Content",
	205: "Reset Content",
	206: "Partial Content",
	300: "Multiple Choices",
	301: "Moved Permanently",
	302: "Found",
	303: "See Other",
	304: "Not Modified",
	307: "Temporary Redirect",
	308: "Permanent Redirect",
	400: "Bad Request",
	401: "Unauthorized",
	402: "Payment Required",
	403: "Forbidden",
	404: "Not Found",
	405: "Method Not Allowed",
	406: "Not Acceptable",
	407: "Proxy Authentication Required",
	408: "Request Timeout",
	409: "Conflict",
	410: "Gone",
	411: "Length Required",
	412: "Precondition Failed",
	413: "Request Entity Too Large",
	414: "Request URI Too Long",
	415: "Unsupported Media Type",
	416: "Requested Range Not Satisfiable",
	417: "Expectation Failed",
	426: "Upgrade Required",
	429: "Too Many Requests",
	431: "Request Header Fields Too Large",
	500: "Internal Error",
	501: "Not Implemented",
	502: "Bad Gateway",
	503: "Service Unavailable",
	504: "Gateway Timeout",
	505: "Version Not Supported",
	508: "Loop detected",
}

// NewStatusError returns the refusal of a request with a status and its phrase.
func NewStatusError(status int, err error) *StatusError {
	return &StatusError{Status: status, Reason: ReasonPhrase(status), Err: err}
}

func badRequest(format string, args ...any) *StatusError {
	return NewStatusError(400, fmt.Errorf(format, args...))
}

func tooLarge(format string, args ...any) *StatusError {
	return NewStatusError(431, fmt.Errorf(format, args...))
}

var (
	errBareCR = NewStatusError(400, errors.New("CR without LF in the head"))
	errFold   = NewStatusError(400, errors.New("header line begins with a blank"))
)
