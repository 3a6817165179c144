package metrics

// Metrics of the queues in which TLS handshakes and logins wait during an overload.
var (
	TLSQueueLength  = gauge("tls_queue_length", "TLS handshakes that wait for a processor.", "listener")
	TLSQueueDelay   = gauge("tls_queue_delay_seconds", "How long the oldest waiting TLS handshake has waited. From 0.25 on, the newest is served first.", "listener")
	TLSQueueDropped = counter("tls_queue_dropped_total", "TLS handshakes that ended while they waited. reason: client_left, timeout.", "listener", "reason")
	AuthQueueLength = gauge("auth_queue_length", "Logins that wait for their turn to ask the authentication server.", "realm")
	AuthQueueDelay  = gauge("auth_queue_delay_seconds", "How long the oldest waiting login has waited. From 0.25 on, the newest is served first.", "realm")
)
