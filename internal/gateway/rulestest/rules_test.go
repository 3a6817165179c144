package rulestest

var (
	always      = in(served, idle, queued, dialing, inHandover, awaitingLogin)
	atAdmission = in(served, idle, queued, awaitingLogin)

	pastAdmission = in(dialing, inHandover).exempt("the client has passed this check before the wait begins, as on the path without it")
	noOrigin      = over(tcpStream, udpFlow).exempt("only HTTP has an Origin header")
	noLoginOnUDP  = over(udpFlow).exempt("datagrams carry no credentials")
	noTLSOnUDP    = over(udpFlow).exempt("there is no TLS over UDP")
	noTLSInTunnel = via(tunneled).exempt("TLS ends at the outer gateway, which is a proxy like any other")
	notYetSending = in(queued, dialing, inHandover, awaitingLogin).exempt("a rate shows in what comes back, which is nothing during the wait")
	notSending    = over(eventSource, shortRequest, streamRequest, streamPost, download).exempt("the rates do not apply to requests and their bodies")
	notYetRouted  = in(idle, awaitingLogin).exempt("the request is routed and admitted when it goes on, as that of a new client")
	onlyAtAccept  = always.exempt("no backend gets a path below the accept URI")

	servesBelow = condition(func(p path) bool { return p.service.kind == "http.proxy" || p.service.connectOptions != "" })
)

// rules are the rows of the table.
var rules = []rule{
	{name: "deny", clauses: []clause{pastAdmission, atAdmission.check(refusesDeniedNetwork)}},
	{name: "allow", clauses: []clause{pastAdmission, atAdmission.check(refusesUnlistedNetwork)}},
	{name: "origin", clauses: []clause{noOrigin, pastAdmission, atAdmission.check(refusesOrigin)}},
	{name: "login", clauses: []clause{noLoginOnUDP, pastAdmission, atAdmission.check(refusesStranger)}},
	{name: "forward-auth", clauses: []clause{noRequestToCheck, pastAdmission, atAdmission.check(asksAuthServer)}},
	{name: "forward-auth-added", clauses: []clause{noRequestToCheck, always.check(addsAuthServer)}},
	{name: "certificate", clauses: []clause{noTLSOnUDP, noTLSInTunnel, pastAdmission, atAdmission.check(refusesCertificate)}},

	{name: "body-size", clauses: []clause{
		pastAdmission,
		in(served, idle, queued, awaitingLogin).and(over(shortRequest, streamRequest, streamPost, download)).check(limitsBody),
		always.exempt("a session has messages, which ws.maximum.message.size limits"),
	}},
	{name: "compression", clauses: []clause{
		ofType("directory").check(compressesResponse),
		ofType("http.proxy").and(over(shortRequest)).check(compressesResponse),
		ofType("http.proxy").and(over(streamRequest)).check(compressesStream),
		ofType("http.proxy").and(in(served)).check(leavesUpgradeAlone),
		ofType("http.proxy").exempt("an upgrade has no response body, as on the path without a wait"),
		always.exempt("the option is for http.proxy and directory"),
	}},
	{name: "client-ip-and-prefix", clauses: []clause{noRequestToBackend, always.check(replacesSourceHeaders)}},
	{name: "claim-headers", clauses: []clause{noRequestToBackend, always.check(passesClaims)}},
	{name: "forwarding-headers", clauses: []clause{
		noRequestToBackend,
		condition(path.sendsOwnRequest).exempt("no header of the client reaches the backend"),
		always.check(dropsForgedForwarding),
	}},
	{name: "session-header", clauses: []clause{
		servesBelow.check(pinsSessionID),
		always.exempt("no header of the client reaches a backend"),
	}},
	{name: "bare-path", clauses: []clause{ofType("http.proxy").check(servesPathWithoutSlash), always.exempt("other types never needed a trailing slash")}},
	{name: "keep-path", clauses: []clause{ofType("http.redirect").check(keepsPath), always.exempt("only http.redirect has the option")}},
	{name: "fallback", clauses: []clause{ofType("directory").check(fallsBackBehindTheLogin), always.exempt("only directory has the option")}},
	{name: "response-headers", clauses: []clause{
		in(served, idle).and(ofType("directory", "http.proxy")).check(setsResponseHeader),
		in(served).and(ofType("proxy")).and(over(webSocket, eventSource)).and(via(direct)).check(setsResponseHeader),
		always.exempt("the options are for the responses of directory and http.proxy, and the handshakes of proxy, whatever wait precedes them"),
	}},
	{name: "client-connections", clauses: []clause{
		in(awaitingLogin).exempt("a client counts once it has logged in"),
		always.check(limitsClientConnections),
	}},
	{name: "user-connections", clauses: []clause{
		noLoginOnUDP,
		in(awaitingLogin).exempt("the user is not known yet"),
		always.check(limitsUserConnections),
	}},
	{name: "handshake-rate", clauses: []clause{always.check(limitsHandshakeRate)}},
	{name: "handshake-burst", clauses: []clause{
		over(udpFlow).exempt("the check needs several IPv6 addresses, which only a proxy can claim"),
		in(queued, dialing, inHandover, awaitingLogin).exempt("the same bucket as handshake-rate, which covers the wait"),
		in(served, idle).check(limitsHandshakeBurst),
	}},
	{name: "message-rate", clauses: []clause{
		notSending, notYetSending,
		over(tcpStream, otherUpgrade).exempt("a byte stream has no messages"),
		in(served).check(throttles("kz:client.message.rate", "40/s")),
	}},
	{name: "byte-rate", clauses: []clause{notSending, notYetSending, in(served).check(throttles("kz:client.byte.rate", "400"))}},

	{name: "full", fillsMemory: true, clauses: []clause{
		pastAdmission,
		in(idle).and(ofType("directory", "http.redirect", "echo")).exempt("the response is complete at once, and holds neither a connection nor a backend"),
		atAdmission.check(refusesWhenFull),
	}},
	{name: "drain", clauses: []clause{always.check(drains)}},
	{name: "access-log", clauses: []clause{always.check(logsAccess)}},
	{name: "closed-by-client", clauses: []clause{
		over(udpFlow).exempt("a UDP client cannot close"),
		in(served).check(listsClosedByClient),
		notServed,
	}},
	{name: "closed-by-backend", clauses: []clause{
		ofType("echo", "directory", "broadcast").exempt("its clients do not end with a backend"),
		in(served).check(listsClosedByBackend),
		notServed,
	}},
	{name: "closed-by-operator", clauses: []clause{in(served).check(listsKicked), notServed}},

	{name: "address-denied", clauses: []clause{always.check(withdrawsAddress)}},
	{name: "origin-removed", clauses: []clause{noOrigin, always.check(withdrawsOrigin)}},
	{name: "user-removed", clauses: []clause{
		noLoginOnUDP,
		over(tcpStream).exempt("its users have certificates and are in no file; ca-removed withdraws them"),
		always.check(withdrawsUser),
	}},
	{name: "user-kicked", clauses: []clause{
		noLoginOnUDP,
		in(idle, awaitingLogin).exempt("there is no session to kick"),
		always.check(kicksUser),
	}},
	{name: "ca-removed", clauses: []clause{noTLSOnUDP, noTLSInTunnel, always.check(withdrawsCAByReload)}},
	{name: "ca-removed-from-file", clauses: []clause{noTLSOnUDP, noTLSInTunnel, always.check(withdrawsCAByFile)}},
	{name: "address-denied-below", clauses: []clause{notYetRouted, servesBelow.check(deniesAddressBelow), onlyAtAccept}},
	{name: "login-needed-below", clauses: []clause{notYetRouted, servesBelow.check(requiresLoginBelow), onlyAtAccept}},
	{name: "proxy-distrusted", clauses: []clause{
		notYetRouted,
		over(udpFlow).exempt("no proxy speaks for a UDP client"),
		via(relayed).exempt("the member with the service knows the client's address, but not the proxy's"),
		via(tunneled).exempt("as for a relayed client"),
		always.check(distrustsProxy),
	}},
	{name: "service-removed", clauses: []clause{
		notYetRouted,
		over(tcpStream, udpFlow).exempt("the accept URI has no path, by which this check removes it"),
		in(served).and(over(streamRequest, streamPost, download)).exempt("a request has kz:drain.timeout to finish"),
		via(direct).check(removesService),
		always.exempt("the service ends its clients as on the direct path"),
	}},

	{name: "token-expired", clauses: []clause{
		noLoginOnUDP,
		over(tcpStream).exempt("a byte stream carries no token"),
		in(awaitingLogin).exempt("a login tolerates more clock skew than it may take"),
		always.check(expiresToken),
	}},
	{name: "session-timeout", clauses: []clause{
		noLoginOnUDP,
		in(idle).exempt("each request logs in anew"),
		in(awaitingLogin).exempt("the timeout counts from the login"),
		in(queued).exempt("the clients ahead have logged in earlier, so their timeouts free the backend first"),
		always.check(expiresSession),
	}},
}
