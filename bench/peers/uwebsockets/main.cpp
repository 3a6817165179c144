// uwebsockets is a peer on uWebSockets, the C++ server. By default it echoes, without compression. The other modes publish
// each client's messages to all clients: "broadcast" with the shared compressor, and "pubsub" without compression.
//
//	uwebsockets -addr 127.0.0.1:21080 [-mode broadcast|pubsub] [-tls 127.0.0.2:21080 -cert FILE.pem]
#include <openssl/ssl.h>

#include <cstdlib>
#include <iostream>
#include <map>
#include <optional>
#include <string>

#include "App.h"

struct Nothing {};

[[noreturn]] static void fail(const std::string &why) {
	std::cerr << why << "\n";
	exit(2);
}

template <bool TLS>
static void serve(uWS::TemplatedApp<TLS> &app, const std::string &addr, const std::string &mode) {
	const bool fan = mode != "echo", compress = mode == "broadcast";
	const size_t colon = addr.find(':');
	if (colon == std::string::npos) fail("want HOST:PORT, not \"" + addr + "\"");
#ifdef UWS_NO_ZLIB
	if (compress) fail("built without zlib, by which broadcasts are compressed");
#endif
	app.template ws<Nothing>("/*", {
			.compression = compress ? uWS::SHARED_COMPRESSOR : uWS::DISABLED,
			.maxPayloadLength = 1 << 20,
			.idleTimeout = 0,
			.maxBackpressure = 1 << 24,
			.open = [fan](auto *ws) { if (fan) ws->subscribe("all"); },
			.message = [fan, compress, &app](auto *ws, std::string_view message, uWS::OpCode kind) {
				if (fan) {
					app.publish("all", message, kind, compress);
				} else {
					ws->send(message, kind);
				}
			},
		})
		.listen(addr.substr(0, colon), atoi(addr.c_str() + colon + 1), [&](auto *socket) {
			if (!socket) fail("cannot listen on " + addr);
		});
}

int main(int argc, char **argv) {
	const std::string usage = "usage: uwebsockets -addr HOST:PORT [-mode broadcast|pubsub] [-tls HOST:PORT -cert FILE]";
	std::map<std::string, std::string> flags = {{"-addr", ""}, {"-mode", "echo"}, {"-tls", ""}, {"-cert", ""}};
	for (int i = 1; i < argc; i += 2) {
		if (i + 1 == argc || !flags.contains(argv[i])) fail(usage);
		flags[argv[i]] = argv[i + 1];
	}
	const std::string mode = flags["-mode"], cert = flags["-cert"];
	if (flags["-addr"].empty() || (mode != "echo" && mode != "broadcast" && mode != "pubsub")) fail(usage);

	std::optional<uWS::SSLApp> secure; // shares the thread's loop
	if (!flags["-tls"].empty()) {
		secure.emplace(uWS::SocketContextOptions{.key_file_name = cert.c_str(), .cert_file_name = cert.c_str()});
		if (secure->constructorFailed()) fail("cannot load a certificate and key from " + cert);
		SSL_CTX_set_ciphersuites(static_cast<SSL_CTX *>(secure->getNativeHandle()), "TLS_AES_128_GCM_SHA256");
		serve(*secure, flags["-tls"], mode);
	}
	uWS::App app;
	serve(app, flags["-addr"], mode);
	app.run();
}
