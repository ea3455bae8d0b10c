"""Iggy's SDK in the trial of an aged cluster. Arguments: ROLE TOPIC ADDRESS PARTITIONS.

A call that fails is repeated with the same client.
"""

import asyncio
import json
import logging
import sys
from datetime import timedelta

from apache_iggy import AutoCommit, AutoCommitAfter, Consumer, IggyClient, PollingStrategy, SendMessage

ROLE, (STREAM, TOPIC), ADDRESS = sys.argv[1], sys.argv[2].split("."), sys.argv[3]
PACE = 0.5
positions = [0] * int(sys.argv[4])


def report(**facts):
    print(json.dumps(facts), flush=True)


async def show(message):
    report(partition=message.partition_id(), offset=message.offset(), read=message.payload().decode())


async def write(client):
    for p, n in enumerate(positions):
        await client.send_messages(STREAM, TOPIC, p, [SendMessage(str(n))])
        report(partition=p, acked=n)
        positions[p] += 1


async def follow(client):
    for p, offset in enumerate(positions):
        for message in await client.poll_messages(
            STREAM, TOPIC, consumer=Consumer.Single(1), partition_id=p,
            polling_strategy=PollingStrategy.Offset(offset), count=1000, auto_commit=False,
        ):
            await show(message)
            positions[p] = message.offset() + 1


async def member(client):
    """Commits after it has a message. The default commits in the poll, and skips the messages of a lost response."""
    consumer = await client.consumer_group(
        "iggy", STREAM, TOPIC, poll_interval=timedelta(seconds=PACE / 2),
        auto_commit=AutoCommit.After(AutoCommitAfter.ConsumingEachMessage()),
    )
    await consumer.consume_messages(show, asyncio.Event())


async def main():
    client = IggyClient.from_connection_string(f"iggy+tcp://iggy:iggy@{ADDRESS}")
    await client.connect()
    while True:
        try:
            await {"write": write, "follow": follow, "member": member}[ROLE](client)
        except RuntimeError as e:
            logging.warning(e)
        await asyncio.sleep(PACE)


logging.basicConfig(format="%(asctime)s %(message)s")
asyncio.run(main())
