package transport

// Receipts confirm to the outer gateway of a reverse tunnel that the bytes of a stream have reached the inner gateway's
// backend. [Transport.Sending] only tells whether they have crossed the tunnel.
type Receipts interface {
	// Offer announces, at the start of the stream, that the inner service supports delivery receipts.
	Offer()
	// Request asks for a receipt. The outer service calls it when it half-closes, and the inner service then closes
	// both directions, with or without a receipt.
	Request()
	// IsRequested reports whether the outer service has asked for a receipt.
	IsRequested() bool
	// Confirm sends the receipt.
	Confirm()
	// IsPending reports whether a receipt was offered and has not arrived. If the stream has ended without one, the
	// call fails the transport.
	IsPending() bool
	// IsPeerClosed reports whether the other gateway has closed the stream in both directions.
	IsPeerClosed() bool
	// HasPeerReset reports whether it has done so with a reset. As in TCP, a read does not report one that follows a FIN.
	HasPeerReset() bool
}

type noReceipts struct{}

func (noReceipts) Offer()             {}
func (noReceipts) Request()           {}
func (noReceipts) IsRequested() bool  { return false }
func (noReceipts) Confirm()           {}
func (noReceipts) IsPending() bool    { return false }
func (noReceipts) IsPeerClosed() bool { return false }
func (noReceipts) HasPeerReset() bool { return false }
