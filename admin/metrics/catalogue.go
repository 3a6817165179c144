package metrics

import "github.com/kzfast/kzfast/internal/delay"

// Buckets of histograms, in seconds or bytes.
var (
	Moments   = []float64{1e-7, 2.5e-7, 1e-6, 1e-5, 1e-4, 1e-3}
	Delays    = delay.Seconds()
	Lifetimes = []float64{1, 10, 60, 300, 1800, 3600, 14400, 86400}
	Sizes     = []float64{64, 128, 256, 512, 1 << 10, 2 << 10, 4 << 10, 8 << 10, 16 << 10, 32 << 10, 64 << 10, 128 << 10, 256 << 10, 512 << 10, 1 << 20}
)

// The process.
var (
	BuildInfo         = gauge("build_info", "Always 1; what runs. compat: the last release of KAAZING Gateway whose configurations and clients it serves.", "version", "revision", "goversion", "compat")
	StartTime         = gauge("start_time_seconds", "When the process started, in Unix time.")
	State             = gauge("state", "1 for the state that the member is in, 0 for the others.", "state")
	ReloadSuccessful  = gauge("config_last_reload_successful", "Whether the configuration that was read last is in effect.")
	ReloadTime        = gauge("config_last_reload_success_timestamp_seconds", "When the configuration in effect was read, in Unix time.")
	ConfigHash        = gauge("config_hash", "Always 1; the hash is the same on members whose configurations mean the same.", "hash")
	UpgradeGeneration = gauge("upgrade_generation", "How often the process was replaced without closing a connection.")
)

// Listeners and TLS.
var (
	ListenerConnections      = gauge("listener_connections", "Open connections of clients.", "listener", "transport")
	ListenerConnectionsTotal = counter("listener_connections_total", "Accepted connections.", "listener", "transport")
	ListenerAcceptErrors     = counter("listener_accept_errors_total", "Connections that could not be accepted. error: emfile (no descriptor left in the process), limit (the machine is short of them or of memory), reset (the client had gone), other.", "listener", "error")
	ListenerRejected         = counter("listener_rejected_total", "Connections closed before use. reason: limit, acl (the client's certificate), draining (or the service is withdrawn).", "listener", "reason")
	WireBytes                = counter("wire_bytes_total", "Bytes on the wire, with framing and TLS.", "listener", "dir")
	TLSHandshakes            = counter("tls_handshakes_total", "TLS handshakes. result: ok, error; version: none if none was agreed on.", "listener", "result", "version")
	TLSHandshakeDuration     = histogram(Delays, "tls_handshake_duration_seconds", "Time from a client's first byte to the end of a good TLS handshake.", "listener")
	TLSResumed               = counter("tls_resumed_total", "TLS handshakes that resumed an earlier session.", "listener")
	CertificateExpiry        = gauge("tls_certificate_expiry_timestamp_seconds", "When a certificate, or the first of its chain, expires, in Unix time. store: keystore, truststore; alias: its first name.", "store", "alias")
)

// HTTP.
var (
	HTTPRequests        = counter("http_requests_total", "Answered HTTP requests, upgrades included.", "service", "transport", "code")
	HTTPRequestDuration = histogram(Delays, "http_request_duration_seconds", "Time from a request's head to that of its response.", "service", "transport")
	HTTPInFlight        = gauge("http_requests_in_flight", "Requests that are being answered.", "service")
	HTTPParseErrors     = counter("http_parse_errors_total", "Requests that break the protocol.", "listener", "reason")
	HTTPFileBytes       = gauge("http_file_memory_bytes", "Memory that small files of directories take, so that they are read from disk only once.")
	HTTPCORSRejected    = counter("http_cors_rejected_total", "Requests of pages whose origin may not use the service.", "service")
)

// Sessions: conversations, whatever carries them.
var (
	Sessions          = gauge("sessions", "Open sessions.", "service", "type", "transport", "side")
	SessionsOpened    = counter("sessions_opened_total", "Sessions that began.", "service", "transport", "side")
	SessionsClosed    = counter("sessions_closed_total", "Sessions that ended. reason: client, server, idle, error, drain, killed, limit, auth.", "service", "transport", "side", "reason")
	SessionDuration   = histogram(Lifetimes, "session_duration_seconds", "Length of sessions that ended.", "service", "transport")
	HandshakeDuration = histogram(Delays, "handshake_duration_seconds", "Time from the head of a handshake to its answer.", "service", "transport")
	HandshakeFailures = counter("handshake_failures_total", "Clients that were turned away. reason: bad_request, unauthorized, forbidden_origin, version, limit, timeout, upstream, no_target.", "service", "reason")
	Bytes             = counter("bytes_total", "Bytes of payload.", "service", "transport", "dir")
	Messages          = counter("messages_total", "Messages.", "service", "transport", "dir", "kind")
	MessageSize       = histogram(Sizes, "message_size_bytes", "Sizes of messages.", "service", "dir")
	WSControlFrames   = counter("ws_control_frames_total", "Control frames of WebSockets. kind: ping, pong, close.", "service", "dir", "kind")
	WSClose           = counter("ws_close_total", "Ends of WebSockets by close code.", "service", "side_initiated", "code")
	WSProtocolErrors  = counter("ws_protocol_errors_total", "WebSockets that were closed because the client broke the protocol.", "service", "reason")
	WSRTT             = histogram(Delays, "ws_rtt_seconds", "Time from our Ping to the client's Pong.", "service")
	WSEReconnects     = counter("wse_reconnects_total", "Downstream requests of emulated WebSockets after the first.", "service")
	WSEBufferedBytes  = gauge("wse_buffered_bytes", "Bytes that wait for a downstream request.", "service")
	WriteQueueBytes   = gauge("session_write_queue_bytes", "Bytes that wait for clients which read slowly.", "service")
	Backpressure      = counter("backpressure_seconds_total", "Time in which reading was paused because the other side did not keep up.", "service", "side")
	SendTimeouts      = counter("send_timeouts_total", "Connections and HTTP/2 streams that were reset because the peer received nothing for kz:send.timeout.")
	SlowConsumers     = counter("slow_consumers_closed_total", "Sessions that were closed because the client read too slowly.", "service")
	SessionsLimit     = gauge("sessions_limit", "Sessions that a service may have; 0 is no limit of its own.", "service")
)

// Back ends and services.
var (
	UpstreamConnections     = gauge("upstream_connections", "Open connections to a back end.", "service", "upstream")
	UpstreamConnects        = counter("upstream_connects_total", "Tries to connect a back end. result: ok, refused, timeout, tls, other.", "service", "upstream", "result")
	UpstreamConnectDuration = histogram(Delays, "upstream_connect_duration_seconds", "Time until a connection to a back end stood.", "service")
	UpstreamUp              = gauge("upstream_up", "1 while a back end can be reached.", "service", "upstream")
	UpstreamHeartbeats      = counter("upstream_heartbeats_total", "Probes of a back end that was gone. result: ok, failed.", "service", "upstream", "result")
	UpstreamMoves           = counter("upstream_moves_total", "Clients whose back end has left them to another one. result: moved; closed, because there was none in time (timeout), more was under way than is remembered (too-much), or one after the other has left them (hops).", "service", "result")
	UpstreamWaiting         = gauge("upstream_waiting", "Clients that wait for a back end.", "service")
	UpstreamResent          = counter("upstream_resent_total", "Messages that were said again, as the first back end has not taken them.", "service")
	UpstreamGap             = histogram(Delays, "upstream_gap_seconds", "Time that clients were without a back end between two.", "service")
	PreparedConnections     = gauge("prepared_connections", "Connections to a back end that wait for a client.", "service")
	ServiceUp               = gauge("service_up", "1 while a service takes clients.", "service", "type")
	ServiceBinds            = counter("service_binds_total", "How often a service began to take clients. reason: start, upstream, admin, drain.", "service", "reason")
	ServiceUnbinds          = counter("service_unbinds_total", "How often a service ceased to take clients. reason: stop, upstream, admin, drain.", "service", "reason")
	ServiceExceptions       = counter("service_exceptions_total", "Sessions that ended by a fault.", "service")
	BroadcastFanout         = counter("broadcast_fanout_total", "Messages times receivers.", "service")
)

// Tunnels.
var (
	TunnelUp             = gauge("tunnel_up", "1 while a name has a tunnel that takes clients. end: outer, inner; place: the meeting place.", "end", "place", "name")
	Tunnels              = gauge("tunnels", "Tunnels that carry a name. peer: the gateway at the other end as it calls itself, or its address; beyond 32 of a name, other. state: up, draining (the inner gateway takes no new clients), silent, refused.", "end", "place", "name", "peer", "state")
	TunnelClients        = gauge("tunnel_clients", "Clients in tunnels.", "end", "place", "name")
	TunnelClientsTotal   = counter("tunnel_clients_total", "Clients that wanted a tunnel. result: served; outside also timeout, turned_away (too many waited).", "end", "place", "name", "result")
	TunnelWaiting        = gauge("tunnel_waiting", "Clients that wait for a tunnel, or for its answer.", "place", "name")
	TunnelLongestWait    = gauge("tunnel_longest_wait_seconds", "How long the first of the clients without a tunnel has waited.", "place", "name")
	TunnelWait           = counter("tunnel_wait_seconds_total", "Time that served clients waited for a tunnel and its answer.", "place", "name")
	TunnelOffersRepeated = counter("tunnel_offers_repeated_total", "How often a client was offered to a further tunnel, as one did not answer or take him.", "place", "name")
	TunnelBindsRefused   = counter("tunnel_binds_refused_total", "Names that an inner gateway asked for in vain. reason: name (no service connects to it), certificate, key, from (kz:reverse.from), command (it was no BIND).", "place", "reason")
	TunnelReconnects     = counter("tunnel_reconnects_total", "Connections of shared tunnels that were replaced while their clients stayed.", "end", "place")
)

// Security.
var (
	AuthAttempts        = counter("auth_attempts_total", "Logins. result: ok (also of users who lack a role), denied, error (a login server could not be asked), expired.", "realm", "scheme", "result")
	AuthDuration        = histogram(Delays, "auth_duration_seconds", "Time that logins took.", "realm")
	AuthorizationDenied = counter("authorization_denied_total", "Users who lack a role.", "service", "role")
	SessionTimeouts     = counter("session_timeouts_total", "Sessions that ended with their login.", "realm")
)

// The balancer.
var (
	BalancerRedirects = counter("balancer_redirects_total", "Clients sent to a target. via: http, handshake, wse, sse by a redirect; relay through this member; here served by it.", "balance_uri", "target", "via")
	BalancerNoTarget  = counter("balancer_no_target_total", "Clients for whom there was no target.", "balance_uri", "secure")
	BalancerTargets   = gauge("balancer_targets", "Targets by state: active, suspect, ejected (no link to the member), full, draining, down, disabled, hidden, refused (its member may not offer it).", "balance_uri", "state")
	BalancerSelection = histogram(Moments, "balancer_selection_duration_seconds", "Time to choose a target; one choice of 64 is measured.")
	BalancerArrivals  = counter("balancer_arrivals_total", "Sessions by the way that their clients came: balancer, direct.", "service", "via")
	BalancerSticky    = counter("balancer_sticky_total", "Affinity cookies. result: hit, miss, invalid.", "balance_uri", "result")
	BalancerTable     = gauge("balancer_table_version", "How often the table of targets was built.")
)

// The cluster.
var (
	ClusterInfo            = gauge("cluster_info", "Always 1; who this member is.", "cluster", "member_id", "instance_key")
	ClusterMembers         = gauge("cluster_members", "Members by state, this one included.", "state")
	ClusterMemberUp        = gauge("cluster_member_up", "1 while another member is alive; those of the last 24 hours.", "peer")
	ClusterMemberSessions  = gauge("cluster_member_sessions", "Sessions that another member told of.", "peer")
	ClusterEvents          = counter("cluster_events_total", "Changes of the membership. event: join, leave, fail, restart, update, conflict.", "event")
	ClusterHealthScore     = gauge("cluster_health_score", "How late this member answers others; 0 is best.")
	ClusterSuspectSelf     = counter("cluster_suspect_self_total", "How often others took this member for dead.")
	ClusterProbeRTT        = histogram(Delays, "cluster_probe_rtt_seconds", "Time until another member answered a probe.", "peer")
	ClusterRecords         = gauge("cluster_registry_records", "Records of members. state: live, hidden, tombstone.", "state")
	ClusterRegistryLag     = gauge("cluster_registry_lag_seconds", "How long a newer record of a member has been announced that is not here.", "peer")
	ClusterRegistryUpdates = counter("cluster_registry_updates_total", "Records received. path: direct, meta, pushpull; result: applied, stale, conflict.", "path", "result")
	ClusterConvergence     = histogram(Delays, "cluster_convergence_seconds", "Time from the change of a record to its arrival, by the clocks of both members.")
	ClusterMessages        = counter("cluster_messages_total", "Packets and streams between members.", "proto", "dir")
	ClusterBytes           = counter("cluster_bytes_total", "Bytes between members.", "proto", "dir")
	ClusterJoins           = counter("cluster_joins_total", "Tries to join. source: seed, dns, beacon, rejoin; result: ok, refused, timeout, label, key, other.", "source", "result")
	ClusterBeacons         = counter("cluster_beacons_total", "Multicast announcements. result: ok, foreign, bad_mac, bad_version, own, malformed.", "dir", "result")
	ClusterQueueDepth      = gauge("cluster_queue_depth", "Announcements that wait to be sent.")
	ClusterLinkUp          = gauge("cluster_mesh_link_up", "1 while the connection to another member stands.", "peer")
	ClusterUDPBlocked      = gauge("cluster_udp_blocked", "1 while another member is reached by TCP and not by UDP.", "peer")
	ClusterClockSkew       = gauge("cluster_clock_skew_seconds", "How far the clock of another member is ahead of ours.", "peer")
	ClusterEncrypted       = gauge("cluster_encrypted", "Whether members talk in secret.")
	ClusterKeys            = gauge("cluster_keys", "Keys of the cluster that this member has.")
)

// Management.
var (
	ManagementSessions = gauge("management_sessions", "Operators who are looking. kind: snmp, ui, api.", "kind")
	ManagementRequests = counter("management_requests_total", "Requests of operators and their programs.", "kind", "op", "result")
	ManagementActions  = counter("management_actions_total", "Changes by operators.", "action", "result")
	Alarms             = gauge("alarms", "1 while an alarm is raised.", "alarm", "severity")
	LogMessages        = counter("log_messages_total", "Log lines.", "level")
	LogDropped         = counter("log_dropped_total", "Log lines lost because their reader stalled.")
	ShutdownRemaining  = gauge("shutdown_remaining_sessions", "Sessions left while the member drains.")
)
