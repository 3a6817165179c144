/* One page for every request, on connections that stay: the web server behind proxies. */
#define _GNU_SOURCE
#include "floor.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

static char answer[64 << 10];
static size_t answer_len;

void page_from(const char *path)
{
	FILE *f = fopen(path, "rb");
	if (!f) {
		perror(path);
		exit(1);
	}
	static char page[sizeof answer - 256];
	size_t n = fread(page, 1, sizeof page, f);
	fclose(f);
	answer_len = snprintf(answer, sizeof answer,
			      "HTTP/1.1 200 OK\r\nContent-Type: text/html\r\nContent-Length: %zu\r\n\r\n", n);
	memcpy(answer + answer_len, page, n);
	answer_len += n;
}

/* The Content-Length of a POST whose head ends at end. */
static size_t body_length(char *head, char *end)
{
	static const char name[] = "\ncontent-length:";
	if (*head != 'P')
		return 0;
	*end = 0;
	char *field = strcasestr(head, name);
	*end = '\r';
	return field ? strtoul(field + sizeof name - 1, NULL, 10) : 0;
}

static long page_input(int fd, uint8_t *p, size_t n)
{
	size_t used = 0;
	uint8_t *end;
	while ((end = memmem(p + used, n - used, "\r\n\r\n", 4))) {
		size_t next = end + 4 - p + body_length((char *)p + used, (char *)end);
		if (next > n)
			break;
		used = next;
		conn_send(fd, answer, answer_len);
	}
	return used;
}

const struct mode mode_page = {page_input, NULL};
