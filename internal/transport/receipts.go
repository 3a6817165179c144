package transport

// Receipts tell the outer gateway of a tunnel that the bytes of a stream have reached the backend of the inner gateway.
// [Transport.Sending] only tells that they have crossed the tunnel.
type Receipts interface {
	// Offer says, at the start of the stream, that the inner service answers a request for a receipt.
	Offer()
	// Request precedes the outer service's half-close. The inner one then ends both directions, with a receipt or without.
	Request()
	// IsRequested reports whether the outer service has done so.
	IsRequested() bool
	// Confirm sends the receipt.
	Confirm()
	// IsPending reports whether a receipt was offered and has not come. If the stream has ended without it, the transport fails.
	IsPending() bool
}

type noReceipts struct{}

func (noReceipts) Offer()            {}
func (noReceipts) Request()          {}
func (noReceipts) IsRequested() bool { return false }
func (noReceipts) Confirm()          {}
func (noReceipts) IsPending() bool   { return false }
