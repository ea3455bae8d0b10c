"""The scenario for the Python client: the package doc of test/clients has what is given and printed."""

import asyncio
import inspect
import itertools
import json
import os
import sys
from datetime import timedelta
from importlib.metadata import version

import apache_iggy
from apache_iggy import AutoCommit, IggyClient, PollingStrategy, SendMessage

ADDRESSES = sys.argv[1].split(",")
TRANSPORT = sys.argv[2]


def report(**facts):
    print(json.dumps(facts), flush=True)


# What differs between versions. Those before 0.9 can neither delete nor send keys and headers; 0.5
# counts partitions from 1.

VERSION = tuple(int(n) for n in version("apache-iggy").split(".")[:2])
IS_WHOLE = VERSION >= (0, 9)
FIRST = 1 if VERSION == (0, 5) else 0


async def connect(address=ADDRESSES[0]):
    if VERSION == (0, 5):
        client = IggyClient(address)
        await client.connect()
        await client.login_user("iggy", "iggy")
        return client
    scheme = {"tls": "tcp", "wss": "ws"}.get(TRANSPORT, TRANSPORT)
    options = ""
    if scheme != TRANSPORT:
        options = f"?tls=true&tls_domain=localhost&tls_ca_file={os.environ['CLIENT_CA']}"
    client = IggyClient.from_connection_string(f"iggy+{scheme}://iggy:iggy@{address}{options}")
    await client.connect()
    if TRANSPORT == "http":  # the connection string signs nobody in there
        await client.login_user("iggy", "iggy")
    return client


async def send(client, name, numbers, partition=0, key=None):
    if IS_WHOLE:
        to = apache_iggy.Partitioning.messages_key(key) if key else partition
        messages = [SendMessage(str(n), {"number": n}) for n in numbers]
    else:
        to, messages = FIRST + partition, [SendMessage(str(n)) for n in numbers]
    await client.send_messages(name, name, to, messages)


async def poll(client, name, strategy, count, partition=0, auto_commit=False):
    if IS_WHOLE:
        return await client.poll_messages(
            name, name, consumer=apache_iggy.Consumer.Single(1), polling_strategy=strategy,
            count=count, auto_commit=auto_commit, partition_id=partition,
        )
    return await client.poll_messages(name, name, FIRST + partition, strategy, count, auto_commit)


async def join(client, name, **settings):
    consumer = client.consumer_group("members", name, name, **settings)
    return await consumer if inspect.isawaitable(consumer) else consumer


async def join_and_read_one(client, name):
    """Returns a new consumer and the number of its first message, and leaves no poll under way.

    Before 0.9 a poll that is under way when consume_messages ends keeps the lock of a WebSocket,
    and the next call of the client waits for ever.
    """
    settings = {"auto_commit": AutoCommit.Disabled(), "polling_strategy": PollingStrategy.Next(), "batch_length": 1}
    if VERSION >= (0, 7):
        consumer = await join(client, name, **settings)
        return consumer, number(await anext(consumer.iter_messages()))

    # The interval counts from the start of the first poll, so a slow answer would use up a short one.
    consumer = await join(client, name, poll_interval=timedelta(hours=1), **settings)
    read, enough = [], asyncio.Event()

    async def take(message):
        read.append(number(message))
        enough.set()

    await consumer.consume_messages(take, enough)
    return consumer, read[0]


# The same for all versions. A stream and its only topic have one name.


async def create(client, name, partitions=1):
    await client.create_stream(name)
    await client.create_topic(name, name, partitions)


def number(message):
    return int(message.payload())


def numbers(messages):
    return [number(m) for m in messages]


async def login():
    client = await connect()
    await client.ping()
    return {}


async def create_both():
    client = await connect()
    await create(client, "created", 3)
    stream, topic = await client.get_stream("created"), await client.get_topic("created", "created")
    return {"stream": stream.name, "topic": topic.name, "partitions": topic.partitions_count}


async def send_and_read():
    client = await connect()
    await create(client, "sent", 3)
    for batch in range(100):
        first = batch * 100
        await send(client, "sent", range(first, first + 100), batch % 3, f"key-{batch % 6}")
    partitions, headers = [], 0
    for partition in range(3):
        read = []
        while messages := await poll(client, "sent", PollingStrategy.Offset(len(read)), 1000, partition):
            read += numbers(messages)
            if IS_WHOLE:
                headers += sum(m.user_headers().to_scalar_dict() == {"number": number(m)} for m in messages)
        partitions.append(read)
    if IS_WHOLE:
        return {"partitions": partitions, "headers": headers}
    return {"partitions": partitions, "without": "keys and user headers"}


async def poll_each_way():
    client = await connect()
    await create(client, "polled")
    for first in range(0, 100, 10):
        await send(client, "polled", range(first, first + 10))
    fiftieth = (await poll(client, "polled", PollingStrategy.Offset(50), 1))[0]
    ways = {
        "offset": PollingStrategy.Offset(40), "time": PollingStrategy.Timestamp(fiftieth.timestamp()),
        "first": PollingStrategy.First(), "last": PollingStrategy.Last(),
    }
    got = {way: numbers(await poll(client, "polled", strategy, 10)) for way, strategy in ways.items()}
    for way in ("next", "next again"):
        got[way] = numbers(await poll(client, "polled", PollingStrategy.Next(), 10, auto_commit=True))
    return got


async def store_offsets():
    """Reads the first message, stores offset 41 and reads on."""
    if TRANSPORT == "http":
        return {"impossible": "store an offset outside a group"}
    client = await connect()
    await create(client, "stored")
    await send(client, "stored", range(100))
    consumer, _ = await join_and_read_one(client, "stored")
    await consumer.store_offset(41, FIRST)
    stored = consumer.get_last_stored_offset(FIRST)
    consumer, following = await join_and_read_one(client, "stored")
    await consumer.delete_offset(FIRST)
    return {"stored": stored, "next": following, "deleted": True}


async def recreate():
    if not IS_WHOLE:
        return {"impossible": "delete a stream or topic"}
    client = await connect()
    await create(client, "again")
    await send(client, "again", range(10))
    await client.delete_topic("again", "again")
    await client.delete_stream("again")
    gone = await client.get_stream("again") is None
    await create(client, "again")
    await send(client, "again", [7])
    messages = await poll(client, "again", PollingStrategy.First(), 10)
    return {"gone": gone, "offsets": [m.offset() for m in messages], "numbers": numbers(messages)}


async def ask_for_missing():
    client = await connect()
    await create(client, "there")
    questions = {
        "get stream": lambda: client.get_stream("missing"),
        "get topic": lambda: client.get_topic("there", "missing"),
        "create topic": lambda: client.create_topic("missing", "missing", 1),
        "send to stream": lambda: send(client, "missing", [1]),
        "send to partition": lambda: send(client, "there", [1], 5),
        "poll stream": lambda: poll(client, "missing", PollingStrategy.First(), 1),
        "poll partition": lambda: poll(client, "there", PollingStrategy.First(), 1, 5),
    }
    if IS_WHOLE:
        questions["delete stream"] = lambda: client.delete_stream("missing")
        questions["delete topic"] = lambda: client.delete_topic("there", "missing")
    answers = {}
    for question, ask in questions.items():
        try:
            answers[question] = repr(await ask())
        except Exception as e:
            answers[question] = str(e)
    return {"answers": answers}


async def manage():
    if not IS_WHOLE:
        return {"without": "users, access tokens, lists and statistics"}
    client = await connect()
    await client.create_user("ada", "secret")
    await client.create_consumer_group("created", "created", "managed")
    await client.describe_options("topic")
    return {
        "users": len(await client.get_users()), "root": (await client.get_user(0)).username,
        "streams": len(await client.get_streams()), "topics": len(await client.get_topics("created")),
        "groups": len(await client.get_consumer_groups("created", "created")),
        "partitions": (await client.get_stats()).partitions_count, "without": "access tokens and lists of clients",
    }


async def count_headers():
    client = await connect()
    await client.send_messages("kinds", "kinds", 0, [SendMessage("1")])
    messages = await poll(client, "kinds", PollingStrategy.First(), 10)
    if not IS_WHOLE:
        return {"without": "a look at the headers that it has polled"}
    return {"headers": [len(m.user_headers() or {}) for m in messages]}


async def feed():
    """Sends 100 messages to each of four partitions, with numbers that follow those in the topic."""
    client = await connect()
    if await client.get_stream("shared") is None:
        await create(client, "shared", 4)
    first = (await client.get_topic("shared", "shared")).messages_count
    for partition in range(4):
        await send(client, "shared", range(first + 100 * partition, first + 100 * (partition + 1)), partition)
    return {"sent": first + 400}


async def member():
    """Reads as a member of a group, for ever."""

    async def take(message):
        report(read=[number(message)])

    client = await connect()  # must live as long as its consumer: it tells it of new partitions
    consumer = await join(client, "shared")
    await consumer.consume_messages(take, asyncio.Event())


async def write():
    """Sends for ever. What was not acknowledged is sent again, at another node if there is one."""
    client = await connect()
    await create(client, "written")
    addresses, first = itertools.cycle(ADDRESSES[1:] + ADDRESSES[:1]), 0
    while True:
        try:
            client = client or await connect(next(addresses))
            await send(client, "written", range(first, first + 10))
        except Exception as e:
            report(failed=str(e))
            client = None
            await asyncio.sleep(0.1)
            continue
        first += 10
        report(acked=first)


async def read():
    """Reads everything that is written, for ever."""
    client, addresses, offset = None, itertools.cycle(ADDRESSES), 0
    while True:
        try:
            client = client or await connect(next(addresses))
            messages = await poll(client, "written", PollingStrategy.Offset(offset), 100)
        except Exception as e:
            report(failed=str(e))
            client = None
            await asyncio.sleep(0.1)
            continue
        if messages:
            offset = messages[-1].offset() + 1
            report(read=numbers(messages))


STEPS = {
    "login": login, "create": create_both, "send": send_and_read, "poll": poll_each_way, "offsets": store_offsets,
    "recreate": recreate, "errors": ask_for_missing, "feed": feed, "member": member, "write": write, "read": read,
    "manage": manage, "kinds": count_headers,
}  # fmt: skip


async def main():
    for step in sys.argv[3:]:
        try:
            report(step=step, **await STEPS[step]())
        except Exception as e:
            report(step=step, error=str(e) or repr(e))


asyncio.run(main())
