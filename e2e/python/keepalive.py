"""Usage: keepalive.py ROUNDS URL ORIGIN NEXT_URL.

Each round requests URL with that Origin and then NEXT_URL on one keep-alive connection, and prints both results.
"""

import http.client
import sys
from urllib.parse import urlsplit

rounds, url, origin, next_url = sys.argv[1:]
connection = http.client.HTTPConnection(urlsplit(url).netloc, timeout=30)


def get(target, headers):
    try:
        connection.request("GET", urlsplit(target).path, headers=headers)
        response = connection.getresponse()
        response.read()
        return response.status
    except (OSError, http.client.HTTPException) as error:
        connection.close()
        return type(error).__name__


for _ in range(int(rounds)):
    print(get(url, {"Origin": origin}), get(next_url, {}))
