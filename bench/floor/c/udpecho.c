/* UDP echo: returns each datagram to its sender. */
#include "floor.h"

#include <netinet/in.h>
#include <sys/socket.h>

void udpecho_run(const char *host, int port)
{
	static uint8_t datagram[1 << 16];
	int fd = bound(host, port, SOCK_DGRAM);
	/* The servers of a row warm up together, and the default buffer may drop some of their 200 datagrams. */
	int bytes = 1 << 20;
	setsockopt(fd, SOL_SOCKET, SO_RCVBUF, &bytes, sizeof bytes);
	for (;;) {
		struct sockaddr_in from;
		socklen_t size = sizeof from;
		ssize_t n = recvfrom(fd, datagram, sizeof datagram, 0, (struct sockaddr *)&from, &size);
		if (n >= 0)
			sendto(fd, datagram, n, 0, (struct sockaddr *)&from, size);
	}
}
