"""deploy/docs/reference/commands.md lists each command, subcommand and option that a node lacks.

A server of EMBER_TEST_SERVERS names them in `COMMAND DOCS`. A node accepts some options that its
own `COMMAND DOCS` omits, so an option is missing only if the node also refuses a request with it.
"""

import re

import pytest

from Tests.System.Support.cluster import Cluster
from Tests.System.Support.resp import Refusal
from Tests.System.Support.servers import Peer
from Tests.System.Support.tools import REPOSITORY, name_of, programs_in

# A request for each command in which the servers have more keywords. `{}` stands for the option.
REQUESTS = {
    "BGSAVE": "{}", "BITOP": "{} key key key", "CLIENT KILL": "ID 999999 {}", "CLIENT LIST": "{}",
    "CLUSTER REPLICATE": "NO ONE", "CLUSTER SETSLOT": "0 STABLE {}",
    "GEOSEARCH": "key {}", "GEOSEARCHSTORE": "key key {}", "HSETEX": "key {} FIELDS 1 a 1",
    "SET": "key 1 {}", "SHUTDOWN": "{}", "XADD": "key {} * a 1", "XTRIM": "key MAXLEN 1 {}",
    "XREADGROUP": "GROUP group consumer {} STREAMS stream >", "ZSCAN": "members 0 {}",
    "ZINTER": "1 key {}", "ZINTERSTORE": "key 1 key {}",
    "ZUNION": "1 key {}", "ZUNIONSTORE": "key 1 key {}",
}
# The options that are more than their keyword. `NOT-USER` takes what `USER` takes, and so on.
OPTIONS = {
    "ADDR": "ADDR a:1", "LADDR": "LADDR a:1", "CAPA": "CAPA r", "DB": "DB 0", "FLAGS": "FLAGS N",
    "ID": "ID 1", "IDLE": "IDLE 1", "IP": "IP a", "LIB-NAME": "LIB-NAME a", "LIB-VER": "LIB-VER 1",
    "MAXAGE": "MAXAGE 1", "NAME": "NAME a", "SKIPME": "SKIPME YES", "TYPE": "TYPE NORMAL",
    "USER": "USER default", "BYPOLYGON": "BYPOLYGON 3 0 0 0 1 1 0", "CLAIM": "CLAIM 1",
    "COUNT": "AGGREGATE COUNT", "IDMP": "IDMP a b", "IDMPAUTO": "IDMPAUTO a", "IFNE": "IFNE 1",
    "IFDEQ": f"IFDEQ {'0' * 16}", "IFDNE": f"IFDNE {'0' * 16}", "TIMEOUT": "TIMEOUT 1",
} | {kind: f"TYPE {kind}" for kind in ("MASTER", "NORMAL", "PRIMARY", "PUBSUB", "REPLICA", "SLAVE")}
# The other requests must succeed at the server. These would stop it, or need a cluster or a save.
UNTRIED_AT_SERVERS = {"BGSAVE", "CLUSTER REPLICATE", "CLUSTER SETSLOT", "SHUTDOWN"}


def fields(reply):
    return dict(zip(reply[::2], reply[1::2]))


def arguments_by_command(docs):
    found = {}
    for name, entry in fields(docs).items():
        found[name.decode().upper().replace("|", " ")] = fields(entry).get(b"arguments", [])
        found |= arguments_by_command(fields(entry).get(b"subcommands", []))
    return found


def keywords(arguments, known=None):
    """All keywords, or those that are not `known`, without the words that follow such a one."""
    found = set()
    for argument in map(fields, arguments):
        own = {argument.get(b"token", b"").decode().upper()} - {""} - (known or set())
        found |= own
        if known is None or not own:
            found |= keywords(argument.get(b"arguments", []), known)
    return found


def request(command, keyword):
    plain = keyword.removeprefix("NOT-")
    option = keyword.removesuffix(plain) + OPTIONS.get(plain, plain)
    return f"{command} {REQUESTS[command].format(option)}".split()


def prepare(server):
    """Makes the keys that the requests need."""
    server.ask("XGROUP", "CREATE", "stream", "group", "$", "MKSTREAM")
    server.ask("ZADD", "members", 1, "a")


def missing(node, server, always_refused):
    """Pairs of a command and a keyword. The keyword is None if the whole command is missing."""
    ours, theirs = (arguments_by_command(one.ask("COMMAND", "DOCS")) for one in (node, server))
    found = {(command, None) for command in theirs.keys() - ours.keys()}
    for command in sorted(theirs.keys() & ours.keys() - always_refused):
        for keyword in keywords(theirs[command], keywords(ours[command])):
            words = request(command, keyword)
            if command not in UNTRIED_AT_SERVERS:
                server.ask("DEL", "key")
                server.ask(*words)
            node.ask("DEL", "key")
            if isinstance(node.attempt(*words), Refusal):
                found.add((command, keyword))
    return found


def rows(head):
    """The cells of each row of the manual's table that has this head."""
    page = (REPOSITORY / "deploy/docs/reference/commands.md").read_text()
    lines = page.split(f"{head}\n")[1].partition("\n\n")[0].splitlines()[1:]
    return [line.strip("| ").split(" | ") for line in lines]


def quoted(cell):
    return re.findall(r"`([^`]+)`", cell)


def listed(product):
    """What the manual says that this product has, in the form of `missing`."""
    found = {(command, None) for commands, servers in rows("| Missing commands | Server |")
             if product in servers for command in quoted(commands)}
    # The manual puts the keyword that a node knows before `COUNT` and `PRIMARY`.
    return found | {
        (command, keyword)
        for commands, options, servers in rows("| Command | Missing options | Server |")
        if product in servers for command in quoted(commands) for option in quoted(options)
        for keyword in option.removeprefix("AGGREGATE ").removeprefix("TYPE ").split()}


@pytest.mark.parametrize("version", ["Redis 8.8", "Valkey 9.1"])
def test_the_manual_lists_all_that_is_missing(version):
    programs = {name_of(program): program for program in programs_in("EMBER_TEST_SERVERS")}
    if version not in programs:
        pytest.skip(f"EMBER_TEST_SERVERS names no {version}")
    always_refused = {command for commands, _ in rows("| Command | Reason or alternative |")
                      for command in quoted(commands)}
    with Cluster(1, 0) as cluster, Peer(programs[version]) as server:
        server.take_all_slots()
        server.await_slots()
        node, = cluster.nodes
        prepare(node)
        prepare(server)
        assert missing(node, server, always_refused) == listed(version.split()[0])
