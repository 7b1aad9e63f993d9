"""Millions of string keys, for the parts that need more keys than a processor's caches hold."""

import random

from Tests.Benchmarks.breadth.batch import send_all
from Tests.Benchmarks.breadth.inputs import text


class Strings:
    """Keys of one length, with values of one length. A request is a format for a key's number."""

    def __init__(self, count, seed):
        self.count = count
        self.random = random.Random(f"{seed} strings")
        self.prefix = text(self.random, self.random.randint(4, 16))
        self.value_bytes = self.random.randint(8, 64)

    def request(self, command, *words):
        """`words` follow the key."""
        return b"*%d\r\n$%d\r\n%s\r\n$%d\r\n%s%%08d\r\n%s" % (
            2 + len(words), len(command), command, len(self.prefix) + 8, self.prefix,
            b"".join(b"$%d\r\n%s\r\n" % (len(word), word) for word in words))

    def value(self):
        return text(self.random, self.value_bytes)

    def writes(self, *options):
        """Pipelines that set all keys. Values repeat too rarely to be compressed well."""
        requests = [self.request(b"SET", self.value(), *options) for _ in range(1_000)]
        return [b"".join(request % number
                         for request, number in zip(requests, range(first, self.count)))
                for first in range(0, self.count, len(requests))]

    def load(self, servers):
        writes = self.writes()
        for server in servers:
            send_all(server, writes)
