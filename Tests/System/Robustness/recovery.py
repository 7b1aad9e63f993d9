"""How long the cluster takes after the faults have ended, to serve and to be whole again."""

from Tests.System.Robustness.history import TAGS, Violation

# The waits of deploy/docs/failover.md and durability.md may follow each other: 12 s until TCP
# retransmits, 10 s of `--restart-wait-ms`, and 3 s for a failover. The rest is for nodes to start.
SERVING_SECONDS = 30


class Recovery:
    def __init__(self, title, began):
        self.title = title
        self.began = began
        self.seconds = 0
        self.last_awaited = "nothing"
        # For each tag, the longest time without an acknowledged write.
        self.outages = dict.fromkeys(TAGS, 0)

    @property
    def outage(self):
        return max(self.outages.values())

    def check_serving(self, operations, now):
        """A shard may serve at first and stop later, so each gap between two writes counts."""
        self.seconds = now - self.began
        writes = [each for each in operations
                  if each.called >= self.began and each.is_acknowledged_write]
        for tag in TAGS:
            answers = [each.answered for each in writes if each.tag == tag]
            times = sorted([self.began, *answers, now])
            self.outages[tag] = max(later - earlier for earlier, later in zip(times, times[1:]))
            if self.outages[tag] > SERVING_SECONDS:
                raise Violation("progress", f"after {self.title}, the shard of the tag {tag} took "
                                f"no write for more than {SERVING_SECONDS} s")

    def __str__(self):
        return f"{self.seconds:.1f} s, after {self.title}, and last waited for {self.last_awaited}"
