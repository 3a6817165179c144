/* A redirect in four blocking system calls, with the response and the FIN in one segment.
 * This is a lower bound and no usable server: one silent client stalls it. */
#include "floor.h"

#include <stdio.h>
#include <sys/socket.h>
#include <unistd.h>

void redirect_run(const char *host, int port, const char *location)
{
	char request[4096], response[512];
	int length = snprintf(response, sizeof response,
			      "HTTP/1.1 302 Found\r\nLocation: %.400s\r\nContent-Length: 0\r\n\r\n", location);
	int lfd = listener(host, port, 0);
	for (;;) {
		int fd = accept(lfd, NULL, NULL);
		if (fd < 0)
			continue;
		if (recv(fd, request, sizeof request, 0) > 0)
			send(fd, response, length, MSG_MORE);
		close(fd);
	}
}
