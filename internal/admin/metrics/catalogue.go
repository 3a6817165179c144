package metrics

import "github.com/kzfast/kzfast/internal/util/latency"

// Buckets of histograms, in seconds or bytes.
var (
	Moments   = []float64{1e-7, 2.5e-7, 1e-6, 1e-5, 1e-4, 1e-3}
	Delays    = latency.Seconds()
	Lifetimes = []float64{1, 10, 60, 300, 1800, 3600, 14400, 86400}
	Sizes     = []float64{64, 128, 256, 512, 1 << 10, 2 << 10, 4 << 10, 8 << 10, 16 << 10, 32 << 10, 64 << 10, 128 << 10, 256 << 10, 512 << 10, 1 << 20}
)

// Metrics of the gateway process and its configuration.
var (
	BuildInfo         = gauge("build_info", "Build information; always 1. compat is the latest KAAZING Gateway release whose configurations and clients are supported.", "version", "revision", "goversion", "compat")
	RingLoops         = gauge("io_uring_loops", "Event loops that send through io_uring. 0 if the system, a seccomp filter or KZFAST_SENDS rules it out.")
	StartTime         = gauge("start_time_seconds", "Start time of the process, as a Unix timestamp.")
	State             = gauge("state", "1 for the member's current state, 0 for the other states.", "state")
	ReloadSuccessful  = gauge("config_last_reload_successful", "Whether the last reload succeeded.")
	ReloadTime        = gauge("config_last_reload_success_timestamp_seconds", "Load time of the active configuration, as a Unix timestamp.")
	ConfigHash        = gauge("config_hash", "Always 1. Members with equivalent configurations have the same hash.", "hash")
	UpgradeGeneration = gauge("upgrade_generation", "Number of in-place reloads and upgrades of the process.")
)

// Metrics of listeners and TLS.
var (
	ListenerConnections      = gauge("listener_connections", "Open client connections.", "listener", "transport")
	ListenerConnectionsTotal = counter("listener_connections_total", "Accepted connections.", "listener", "transport")
	ListenerAcceptErrors     = counter("listener_accept_errors_total", "Failed accepts. error: emfile (the process is out of file descriptors), limit (the system is out of descriptors or memory), reset (the client had disconnected), other.", "listener", "error")
	ListenerRejected         = counter("listener_rejected_total", "Connections rejected before use. reason: limit, acl (client certificate), draining (also for a withdrawn service).", "listener", "reason")
	ListenerDatagramsDropped = counter("listener_datagrams_dropped_total", "Datagrams from or to the clients of a UDP accept that were dropped because a queue was full or a send failed.", "listener")
	WireBytes                = counter("wire_bytes_total", "Bytes on the wire, including framing and TLS.", "listener", "dir")
	TLSHandshakes            = counter("tls_handshakes_total", "TLS handshakes. result: ok, error. version is none if negotiation failed.", "listener", "result", "version")
	TLSHandshakeDuration     = histogram(Delays, "tls_handshake_duration_seconds", "Duration of successful TLS handshakes, from the client's first byte.", "listener")
	TLSResumed               = counter("tls_resumed_total", "TLS handshakes that resumed an earlier session.", "listener")
	CertificateMissing       = gauge("tls_certificate_missing", "1 while this member has no certificate for a host that gets one by ACME, otherwise 0.", "host")
	CertificateExpiry        = gauge("tls_certificate_expiry_timestamp_seconds", "Earliest expiry in a certificate's chain, as a Unix timestamp. store: keystore, truststore. alias is the certificate's first name.", "store", "alias")
	CertificateLifetime      = gauge("tls_certificate_lifetime_seconds", "Whole validity period of the certificate that expires first in a chain.", "store", "alias")
)

// Metrics of HTTP requests.
var (
	HTTPRequests        = counter("http_requests_total", "Completed HTTP requests, including upgrades.", "service", "transport", "code")
	HTTPRequestDuration = histogram(Delays, "http_request_duration_seconds", "Latency from request headers to response headers.", "service", "transport")
	HTTPInFlight        = gauge("http_requests_in_flight", "HTTP requests in flight.", "service")
	HTTPParseErrors     = counter("http_parse_errors_total", "Malformed HTTP requests.", "listener", "reason")
	HTTPFileBytes       = gauge("http_file_memory_bytes", "Size of the in-memory cache of static files.")
	HTTPCORSRejected    = counter("http_cors_rejected_total", "Requests rejected because of their origin.", "service")
)

// Metrics of client sessions, over any transport.
var (
	Sessions           = gauge("sessions", "Open sessions.", "service", "type", "transport", "side")
	ClientSessions     = gauge("client_sessions", "Open sessions of clients, in all services. It is present before the first client, as an autoscaler needs.")
	SessionsOpened     = counter("sessions_opened_total", "Sessions opened.", "service", "transport", "side")
	SessionsIncomplete = counter("sessions_incomplete_total", "Sessions that ended with messages that were discarded, or may not have arrived.", "service", "transport", "side")
	SessionsClosed     = counter("sessions_closed_total", "Sessions closed. reason: client, server, idle, error, drain, killed, limit, auth.", "service", "transport", "side", "reason")
	SessionDuration    = histogram(Lifetimes, "session_duration_seconds", "Duration of closed sessions.", "service", "transport")
	HandshakeDuration  = histogram(Delays, "handshake_duration_seconds", "Latency from handshake request to response.", "service", "transport")
	HandshakeFailures  = counter("handshake_failures_total", "Rejected clients. reason: bad_request, unauthorized, forbidden_origin, forbidden_address, version, limit, timeout, upstream, no_target.", "service", "reason")
	ClientLimited      = counter("client_limited_total", "Clients refused, paused or closed by a per-client limit. option: its name, such as kz:client.connections.", "service", "option")
	ResumableAbsent    = gauge("resumable_absent", "Resumable sessions that are waiting for their client.", "service")
	ResumableKept      = gauge("resumable_kept_bytes", "Memory of the replay buffers of resumable sessions.", "service")
	ResumableReturns   = counter("resumable_returns_total", "Returns of clients to their sessions. result: resumed, relayed (to the owner), unknown, denied (wrong secret, user or service), too_old (beyond kz:client.window), owner_gone, owner_unreachable.", "service", "result")
	Unresumable        = counter("unresumable_streams_total", "Streamed responses that were not made resumable. reason: client (it shows no sign of resuming), status, upload (the request body had not ended), encoding (compressed by the backend), trailers, cacheable, backend_ids (the backend numbers its events).", "service", "reason")
	ResumableDropped   = counter("resumable_dropped_total", "Resumable sessions that ended without their client. reason: grace (it did not return in time), memory (the budget for slow clients was spent), limit (another client needed its place at a connection limit).", "service", "reason")
	ResumableGap       = histogram(Gaps, "resumable_gap_seconds", "Time from the noticed loss of a connection to the client's return; 0 if the return came first.", "service")
	Bytes              = counter("bytes_total", "Payload bytes.", "service", "transport", "dir")
	Messages           = counter("messages_total", "Messages received and sent.", "service", "transport", "dir", "kind")
	MessageSize        = histogram(Sizes, "message_size_bytes", "Message sizes.", "service", "dir")
	WSControlFrames    = counter("ws_control_frames_total", "WebSocket control frames. kind: ping, pong, close.", "service", "dir", "kind")
	WSClose            = counter("ws_close_total", "Closed WebSockets, by close code.", "service", "side_initiated", "code")
	WSProtocolErrors   = counter("ws_protocol_errors_total", "WebSockets closed because of a client's protocol error.", "service", "reason")
	WSRTT              = histogram(Delays, "ws_rtt_seconds", "Round-trip time from the gateway's ping to the client's pong.", "service")
	WSEReconnects      = counter("wse_reconnects_total", "Downstream reconnects of emulated WebSockets.", "service")
	WSEBufferedBytes   = gauge("wse_buffered_bytes", "Bytes buffered for emulated WebSockets between downstream requests.", "service")
	WriteQueueBytes    = gauge("session_write_queue_bytes", "Bytes queued for slow clients.", "service")
	Backpressure       = counter("backpressure_seconds_total", "Time for which reading was paused by backpressure.", "service", "side")
	SendTimeouts       = counter("send_timeouts_total", "Connections and HTTP/2 streams reset because the peer read nothing for kz:send.timeout.")
	SlowConsumers      = counter("slow_consumers_closed_total", "Sessions closed because the client read too slowly.", "service")
	SessionsLimit      = gauge("sessions_limit", "Session limit of a service; 0 if it has none.", "service")
)

// Metrics of backends and services.
var (
	UpstreamConnections     = gauge("upstream_connections", "Open connections to a backend.", "service", "upstream")
	UpstreamConnects        = counter("upstream_connects_total", "Connection attempts to a backend. result: ok, refused, timeout, tls, other.", "service", "upstream", "result")
	UpstreamConnectDuration = histogram(Delays, "upstream_connect_duration_seconds", "Time to connect to a backend.", "service")
	UpstreamUp              = gauge("upstream_up", "Whether a backend is reachable and passes its health check.", "service", "upstream")
	UpstreamHeartbeats      = counter("upstream_heartbeats_total", "Health checks of a backend. result: ok, failed.", "service", "upstream", "result")
	AddressUp               = gauge("upstream_address_up", "Whether one address of a backend is reachable and passes its health check.", "service", "upstream", "address")
	AddressDrained          = gauge("upstream_address_drained", "Whether an operator has drained the address or its backend.", "service", "upstream", "address")
	AddressConnections      = gauge("upstream_address_connections", "Open connections to the address.", "service", "upstream", "address")
	AddressErrors           = transient(counter("upstream_address_errors_total", "Errors of the address. kind: connect, lost (a broken connection or a response timeout), 5xx.", "service", "upstream", "address", "kind"))
	AddressLatency          = transient(histogram(Delays, "upstream_address_latency_seconds", "Time until the address has sent a response head (`http.proxy`), or has accepted a connection.", "service", "upstream", "address"))
	AddressesOmitted        = gauge("upstream_addresses_omitted", "Addresses beyond the 100 per service that have series. The series of an address end with it, and restart from 0 in an upgrade.", "service")
	UpstreamMoves           = counter("upstream_moves_total", "Backend handovers. result: moved, or why the client was closed: timeout (no backend in time), too-much (replay buffer exceeded), hops (too many handovers in a row).", "service", "result")
	UpstreamWaiting         = gauge("upstream_waiting", "Clients waiting for a backend.", "service")
	UpstreamQueueDelay      = gauge("upstream_queue_delay_seconds", "How long the first client in the queue has waited for a backend.", "service")
	UpstreamDropped         = transient(counter("upstream_dropped_connections_total", "Connection attempts that the listen queue of a current address has dropped. Their clients wait, and are dialed again. It has no series until the first.", "service", "upstream"))
	UpstreamRelayAvailable  = gauge("upstream_relay_available", "Whether another member offers to connect to the service's backends.", "service")
	UpstreamRelaying        = gauge("upstream_relaying", "Whether new backend connections go through other members.", "service")
	UpstreamRelayed         = counter("upstream_relayed_total", "Connection attempts to a backend through another member. result: ok, failed.", "service", "result")
	UpstreamRelayedClients  = gauge("upstream_relayed_clients", "Clients whose backend connection goes through another member, also after relaying has ended.", "service")
	UpstreamPeerConnections = gauge("upstream_peer_connections", "Open backend connections that this member carries for other members.", "service")
	UpstreamDisplaced       = gauge("upstream_displaced", "Connected clients whose hash key now leads to another backend.", "service")
	UpstreamResent          = counter("upstream_resent_total", "Messages replayed to the next backend after a handover.", "service")
	UpstreamGap             = histogram(Delays, "upstream_gap_seconds", "Time that clients spent without a backend during a handover.", "service")
	PreparedConnections     = gauge("prepared_connections", "Pre-opened backend connections waiting for a client.", "service")
	ServiceUp               = gauge("service_up", "Whether a service accepts clients.", "service", "type")
	ServiceBinds            = counter("service_binds_total", "Times a service started accepting clients. reason: start, upstream, admin, drain.", "service", "reason")
	ServiceUnbinds          = counter("service_unbinds_total", "Times a service stopped accepting clients. reason: stop, upstream, admin, drain.", "service", "reason")
	ServiceExceptions       = counter("service_exceptions_total", "Sessions that ended with an error.", "service")
	BroadcastFanout         = counter("broadcast_fanout_total", "Broadcast deliveries: messages times subscribers.", "service")
)

// Metrics of reverse tunnels.
var (
	TunnelUp             = gauge("tunnel_up", "Whether a name has a tunnel that takes clients. end: outer, inner. place is the tunnel endpoint.", "end", "place", "name")
	Tunnels              = gauge("tunnels", "Tunnels per name. peer is the remote gateway's name or address, or other beyond 32 per name. state: up, draining, silent, refused.", "end", "place", "name", "peer", "state")
	TunnelClients        = gauge("tunnel_clients", "Clients connected through tunnels.", "end", "place", "name")
	TunnelClientsTotal   = counter("tunnel_clients_total", "Clients that needed a tunnel. result: served; on an outer gateway also timeout and turned_away (wait queue full).", "end", "place", "name", "result")
	TunnelWaiting        = gauge("tunnel_waiting", "Clients waiting for a tunnel or its response.", "place", "name")
	TunnelLongestWait    = gauge("tunnel_longest_wait_seconds", "Wait time of the oldest client without a tunnel.", "place", "name")
	TunnelWait           = counter("tunnel_wait_seconds_total", "Total time that served clients waited for a tunnel and its response.", "place", "name")
	TunnelOffersRepeated = counter("tunnel_offers_repeated_total", "Clients retried on another tunnel after a timeout or refusal.", "place", "name")
	TunnelBindsRefused   = counter("tunnel_binds_refused_total", "Refused bind requests of inner gateways. reason: name (no service connects to it), certificate, key, from (kz:reverse.from), command (not a BIND).", "place", "reason")
	TunnelReconnects     = counter("tunnel_reconnects_total", "Reconnects of multiplexed tunnels that kept their clients.", "end", "place")
)

// Metrics of logins and other security checks.
var (
	AuthAttempts        = counter("auth_attempts_total", "Authentication attempts. result: ok (even if a role is missing), denied, error (authentication server unreachable), expired.", "realm", "scheme", "result")
	AuthDuration        = histogram(Delays, "auth_duration_seconds", "Authentication latency.", "realm")
	AuthorizationDenied = counter("authorization_denied_total", "Users denied because they lack a role.", "service", "role")
	SessionTimeouts     = counter("session_timeouts_total", "Sessions closed because their login expired.", "realm")
)

// Metrics of the balancer service.
var (
	BalancerRedirects = counter("balancer_redirects_total", "Clients routed to a target. via: http, handshake, wse, sse (redirects), relay (through this member), here (served locally).", "balance_uri", "target", "via")
	BalancerNoTarget  = counter("balancer_no_target_total", "Clients for whom there was no target.", "balance_uri", "secure")
	BalancerTargets   = gauge("balancer_targets", "Targets by state: active, suspect, ejected (no link to the member), full, draining, down, disabled, hidden, refused (the member is not allowed to offer it).", "balance_uri", "state")
	BalancerSelection = histogram(Moments, "balancer_selection_duration_seconds", "Time to choose a target, sampled once in 64 choices.")
	BalancerArrivals  = counter("balancer_arrivals_total", "Sessions by how the client arrived. via: balancer, direct.", "service", "via")
	BalancerSticky    = counter("balancer_sticky_total", "Affinity cookie lookups (sticky sessions). result: hit, miss, invalid.", "balance_uri", "result")
	BalancerTable     = gauge("balancer_table_version", "Number of rebuilds of the target table.")

	BalancerMemberSuccess = gauge("balancer_member_success_ratio", "Share of a member's recent clients of balanced services that have succeeded; 0 while it is ill. Absent if it has reported none.", "member_id")
	BalancerMemberAvoided = gauge("balancer_member_avoided", "Whether balancers avoid a member. reason: failing (it fails its clients), unreached (redirected clients do not arrive).", "member_id", "reason")
)

// Metrics of the cluster.
var (
	ClusterInfo            = gauge("cluster_info", "Identity of this member; always 1.", "cluster", "member_id", "instance_key")
	ClusterMembers         = gauge("cluster_members", "Members by state, including this member.", "state")
	ClusterMemberUp        = gauge("cluster_member_up", "Whether a peer is alive, for peers seen in the last 24 hours.", "peer")
	ClusterMemberSessions  = gauge("cluster_member_sessions", "Sessions reported by a peer.", "peer")
	ClusterEvents          = counter("cluster_events_total", "Membership changes. event: join, leave, fail, restart, update, conflict.", "event")
	ClusterHealthScore     = gauge("cluster_health_score", "Gossip health score of this member. 0 is healthy; higher means that probes between it and its peers are answered late or not at all.")
	ClusterSuspectSelf     = counter("cluster_suspect_self_total", "Times that peers suspected this member of having failed.")
	ClusterProbeRTT        = histogram(Delays, "cluster_probe_rtt_seconds", "Round-trip time of gossip probes.", "peer")
	ClusterRecords         = gauge("cluster_registry_records", "Member records. state: live, hidden, tombstone.", "state")
	ClusterRegistryLag     = gauge("cluster_registry_lag_seconds", "Time since a peer announced a record that has not arrived yet.", "peer")
	ClusterRegistryUpdates = counter("cluster_registry_updates_total", "Records received. path: direct, meta, pushpull; result: applied, stale, conflict.", "path", "result")
	ClusterConvergence     = histogram(Delays, "cluster_convergence_seconds", "Propagation delay of records, including clock skew.")
	ClusterMessages        = counter("cluster_messages_total", "Packets and streams between members.", "proto", "dir")
	ClusterBytes           = counter("cluster_bytes_total", "Bytes between members.", "proto", "dir")
	ClusterJoins           = counter("cluster_joins_total", "Join attempts. source: seed, dns, beacon, rejoin; result: ok, refused, timeout, label, key, unlisted, other.", "source", "result")
	ClusterBeacons         = counter("cluster_beacons_total", "Multicast announcements. result: ok, foreign, bad_mac, bad_version, own, malformed.", "dir", "result")
	ClusterQueueDepth      = gauge("cluster_queue_depth", "Gossip messages queued for sending.")
	ClusterLinkUp          = gauge("cluster_mesh_link_up", "Whether the TCP link to a peer is established.", "peer")
	ClusterUDPBlocked      = gauge("cluster_udp_blocked", "Whether a peer is reachable by TCP but not by UDP.", "peer")
	ClusterClockSkew       = gauge("cluster_clock_skew_seconds", "How far a peer's clock is ahead of this member's.", "peer")
	ClusterEncrypted       = gauge("cluster_encrypted", "Whether cluster traffic is encrypted.")
	ClusterKeys            = gauge("cluster_keys", "Number of cluster keys loaded.")
)

// Metrics of the management interfaces, alarms, logging and shutdown.
var (
	ManagementSessions = gauge("management_sessions", "Open management sessions. kind: snmp, ui, api.", "kind")
	ManagementRequests = counter("management_requests_total", "Management requests.", "kind", "op", "result")
	ManagementActions  = counter("management_actions_total", "Changes made by operators.", "action", "result")
	Alarms             = gauge("alarms", "1 while an alarm is active.", "alarm", "severity")
	LogMessages        = counter("log_messages_total", "Log lines.", "level")
	LogDropped         = counter("log_dropped_total", "Log lines dropped because the log's reader stalled.")
	ShutdownRemaining  = gauge("shutdown_remaining_sessions", "Sessions left while the member drains.")
)

// Gaps are the histogram buckets for how long a client was disconnected: those of [Delays], times [latency.GapScale].
var Gaps = func() (bounds []float64) {
	for _, b := range latency.Bounds {
		bounds = append(bounds, (b * latency.GapScale).Seconds())
	}
	return bounds
}()
