"""A bank runs through kills and reshardings, and loses all its nodes. A new cluster of another
shape then restores many moments from a real S3 server, and each equals the clients' ledger.

The other tests check what the metrics and plans say about a location that works only in part."""

import bisect
import collections
import datetime
import random
import secrets
import time

import redis

from Tests.System.Support.buckets import Bucket, BucketCluster, BucketProxy
from Tests.System.Support.cluster import Cluster
from Tests.System.Support.processes import Repeater, entered, wait_until
from Tests.System.Support.resp import SLOTS, Client, Router, load, tags
from Tests.System.Support.servers import DEFAULT_TIMINGS
from Tests.System.Support.tools import report

BANKS, ACCOUNTS = 9, 5
# In seconds: what the loss of all nodes may cost.
MISSING_BAR = 5
# Marks are 0.1 s apart. The last writes of a killed primary have none until its successor serves.
MARK_BAR = 2

# Makes the transfer with the next number, and puts it into a stream. A group reads each entry, and
# acknowledges every second one. So a bank's keys follow from its number alone.
TRANSFER = f"""
local number = redis.call('INCR', KEYS[1])
redis.call('HINCRBY', KEYS[2], number % {ACCOUNTS}, -number)
redis.call('HINCRBY', KEYS[2], number * 3 % {ACCOUNTS + 2}, number)
if number == 1 then redis.call('XGROUP', 'CREATE', KEYS[3], 'clerks', 0, 'MKSTREAM') end
redis.call('XADD', KEYS[3], number .. '-1', 'amount', number)
redis.call('XREADGROUP', 'GROUP', 'clerks', 'ann', 'STREAMS', KEYS[3], '>')
if number % 2 == 0 then redis.call('XACK', KEYS[3], 'clerks', number .. '-1') end
return number
"""


def balances(count):
    accounts = collections.Counter()
    for number in range(1, count + 1):
        accounts[b"%d" % (number % ACCOUNTS)] -= number
        accounts[b"%d" % (number * 3 % (ACCOUNTS + 2))] += number
    return dict(accounts)


class Bank(Repeater):
    """Makes transfers in one slot, and notes when each acknowledged one was sent and answered."""

    def __init__(self, tag, nodes):
        super().__init__(pause=0.02)
        self.keys = [tag + name for name in ("count", "accounts", "transfers")]
        self.client = Client(nodes)
        self.numbers, self.sent, self.answered = [0], [0], [0]

    def step(self):
        sent = time.time()
        try:
            number = self.client("EVAL", TRANSFER, len(self.keys), *self.keys)
        except redis.RedisError:
            return
        assert number > self.numbers[-1], "an acknowledged transfer is lost"
        self.numbers.append(number)
        self.sent.append(sent)
        self.answered.append(time.time())

    def check(self, router, moment):
        """The bank must be whole, and as it was then. Returns by how many seconds it is older."""
        count, accounts, entries = router(
            [("GET", self.keys[0]), ("HGETALL", self.keys[1]), ("XRANGE", self.keys[2], "-", "+")])
        count = int(count or 0)
        assert dict(zip(accounts[::2], map(int, accounts[1::2]))) == balances(count)
        assert entries == [[b"%d-1" % n, [b"amount", b"%d" % n]] for n in range(1, count + 1)]
        if count:
            [pending] = router([("XPENDING", self.keys[2], "clerks", "-", "+", count)])
            assert [entry[0] for entry in pending] == [b"%d-1" % n for n in range(1, count + 1, 2)]
        # A mark's time is cut to milliseconds.
        later = bisect.bisect(self.sent, moment + 0.001)
        assert later == len(self.sent) or count < self.numbers[later], "it has a later transfer"
        missing = bisect.bisect(self.numbers, count)
        return max(0, moment - self.answered[missing]) if missing < len(self.numbers) else 0


def seconds(text):
    return datetime.datetime.fromisoformat(text).timestamp()


def text(moment):
    return datetime.datetime.fromtimestamp(moment, datetime.UTC).isoformat(timespec="milliseconds")


def kill_one(cluster, turn):
    """Mostly a primary, and sometimes the leader or any node."""
    victims = {0: [wait_until(cluster.leader, "a leader")], 1: cluster.nodes}
    with random.choice(victims.get(turn % 5) or cluster.primaries()).killed():
        time.sleep(random.uniform(0.2, 2))
    cluster.wait("--healthy", "--allow-operations")
    cluster.acknowledge_failovers()


def reshard(cluster):
    """Gives a shard the slots that it lacks of a third of all."""
    first, target = random.randrange(SLOTS * 2 // 3), random.choice(cluster.primaries())
    owners = cluster.owners()
    slots = [slot for slot in range(first, first + SLOTS // 3) if owners[slot] is not target]
    starts = [slot for slot in slots if slot == first or owners[slot - 1] is target]
    ends = [slot for slot in slots if slot == slots[-1] or owners[slot + 1] is target]
    if not slots:
        return reshard(cluster)
    ranges = [f"{start}-{end}" for start, end in zip(starts, ends)]
    return cluster.post("/v1/migrations", {"slots": ranges, "target_shard_id": target.shard_id})


def run_bank(cluster, kills, reshardings):
    """Returns the banks, the moments of the faults, and that of the disaster."""
    banks = [Bank(tag, cluster.nodes) for tag in tags(SLOTS)[100::SLOTS // BANKS]]
    faults = []
    with entered(banks):
        for turn in range(kills):
            move = reshard(cluster) if turn % (kills // reshardings) == 0 else None
            faults.append(time.time())
            kill_one(cluster, turn)
            if move:
                cluster.finish(move, 120)
            if turn == kills // 2:
                cluster.operate("/v1/backups")
        time.sleep(2)
        disaster = time.time()
        for node in cluster.nodes:
            node.kill()
    return banks, faults, disaster


def test_a_bank_comes_back_at_any_moment_after_the_loss_of_all_nodes(pytestconfig, tmp_path):
    key = tmp_path / "key"
    key.touch(0o600)
    key.write_text(secrets.token_hex(32))
    kills, reshardings, restores = (4, 2, 6) if pytestconfig.option.small else (20, 5, 20)
    with Bucket() as bucket:
        with BucketCluster(bucket, replicas=1, archive_key_file=key,
                           timeouts=DEFAULT_TIMINGS) as cluster:
            old = cluster.await_window()["cluster_id"]
            banks, faults, disaster = run_bank(cluster, kills, reshardings)

        with BucketCluster(bucket, 2, archive_key_file=key) as cluster:
            cluster.await_window()
            windows = cluster.get(f"/v1/archive?cluster_id={old}")["windows"]
            assert len(windows) == 1, "kills and moves leave no gap"
            start, end = seconds(windows[0]["start_at"]), seconds(windows[0]["end_at"])
            report(f"the window ends {disaster - end:.2f} s before the disaster")
            assert disaster - end <= MISSING_BAR
            moments = [end] + [fault + random.uniform(0, 0.5)
                               for fault in random.sample(faults, restores // 2)]
            moments += [random.uniform(start, end) for _ in range(restores - len(moments))]
            ages = []
            for moment in (round(max(moment, start), 3) for moment in moments):
                for node in cluster.nodes:
                    node.ask("FLUSHALL")
                cluster.operate("/v1/restores", {"cluster_id": old, "at": text(moment + 1e-5)}, 300)
                router = Router(cluster)
                ages += [bank.check(router, moment) for bank in banks]
            report(f"{restores} restores of {sum(bank.numbers[-1] for bank in banks):,} transfers; "
                   f"a bank was at most {max(ages):.2f} s older than its moment")
            assert max(ages) <= MARK_BAR


def test_a_recovery_reads_a_read_only_bucket_and_goes_on_after_a_cancellation():
    recovery, key_count = {"recover_cluster": True}, 300_000
    with Bucket() as bucket, BucketProxy(bucket) as proxy:
        with BucketCluster(proxy, 1) as cluster:
            cluster.await_window()
            load(cluster.nodes[0], ((b"SET", b"%d" % n, b"value") for n in range(key_count)))
            cluster.post("/v1/restore_points", {"name": "archived"})
            cluster.nodes[0].kill()
        proxy.denied = "^(PUT|POST|DELETE) "
        with BucketCluster(proxy, 1) as cluster:
            node = cluster.nodes[0]
            job = cluster.post("/v1/restores", recovery)
            wait_until(lambda: node.ask("DBSIZE"), "a restored key", 60, cluster, 0.01)
            cancelled = cluster.post(f"/v1/operations/{job['id']}/cancel")
            assert cancelled["state"] == "cancelled" and "keys_created" not in cancelled["archive"]
            findings = cluster.list("/v1/cluster/findings", "findings")
            assert any("emberctl recover cluster" in finding["remedy"] for finding in findings)
            assert job["id"] in str(node.attempt("GET", 0))

            second = cluster.post("/v1/restores", recovery)
            assert cluster.post("/v1/restores", recovery)["id"] == second["id"] != job["id"]
            counts = cluster.finish(second)["archive"]
            assert counts["keys_kept"] > 0
            assert counts["keys_kept"] + counts["keys_created"] == node.ask("DBSIZE") == key_count


def await_metric(cluster, name, value, seconds):
    wait_until(lambda: cluster.nodes[0].metric(name) == value, f"{name} is {value}", seconds,
               cluster, 1)


def test_a_denied_listing_reaches_the_metrics_soon_after_a_request_has_met_it():
    with Bucket() as bucket, BucketProxy(bucket) as proxy, BucketCluster(proxy, 1) as cluster:
        cluster.await_window()
        # The leader's first check must be over. Its next one is due in ten minutes.
        wait_until(lambda: any("list-type" in target and "states" in target
                               for _, target in proxy.requests), "a check", 60, cluster, 1)
        time.sleep(2)
        proxy.denied = "list-type"
        assert "responded to a listing with 403" in cluster.get("/v1/archive")["message"]
        await_metric(cluster, "ember_archive_maintenance_failing", 1, 90)
        proxy.denied = None
        await_metric(cluster, "ember_archive_maintenance_failing", 0, 90)


def test_a_directory_is_checked_soon_and_a_reset_warns_of_an_empty_one(tmp_path):
    location = tmp_path / "archive"
    location.mkdir()
    with Cluster(1, archive_url=location) as cluster:
        wait_until(lambda: cluster.get("/v1/archive")["windows"], "a window", 60, cluster, 0.2)
        # The first check comes after 15 s, so only a later one can find the damage.
        time.sleep(20)
        next(location.glob("*/backups/*/part-*")).unlink()
        await_metric(cluster, "ember_archive_damaged", 1, 60)
        for folder in location.iterdir():
            folder.rename(tmp_path / folder.name)
        wait_until(lambda: cluster.get("/v1/archive")["state"] == "diverged", "a divergence", 60)
        warnings = cluster.post("/v1/archive/reset?dry_run=true")["warnings"]
        assert any("only unmounted" in warning for warning in warnings)
