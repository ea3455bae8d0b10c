"""librdkafka in the trial of an aged cluster. Arguments: ROLE TOPIC BROKERS [SOURCE]."""

import itertools
import json
import logging
import sys
import time
from concurrent import futures

from confluent_kafka import OFFSET_BEGINNING, Consumer, KafkaException, Producer, TopicPartition

ROLE, TOPIC, BROKERS = sys.argv[1:4]
PARTITIONS, PACE = range(3), 0.5
COMMON = {
    "bootstrap.servers": BROKERS,
    "security.protocol": "SASL_PLAINTEXT",
    "sasl.mechanism": "SCRAM-SHA-256",
    "sasl.username": "app",
    "sasl.password": "secret",
}


def report(**facts):
    print(json.dumps(facts), flush=True)


def consumer(group, settings):
    return Consumer(COMMON | {"group.id": group, "auto.offset.reset": "earliest"} | settings)


def receive(client):
    """Returns the messages of a moment, and whether there was an error too."""
    events = client.consume(1000, PACE)
    errors = [e.error() for e in events if e.error()]
    for error in errors:
        logging.warning(error)
    return [e for e in events if not e.error()], bool(errors)


def show(message):
    report(partition=message.partition(), offset=message.offset(), read=message.value().decode())


def write():
    def delivered(error, message):
        if error:
            raise KafkaException(error)
        report(partition=message.partition(), acked=int(message.value()))

    producer = Producer(COMMON | {"enable.idempotence": True, "compression.type": "zstd"})
    for n in itertools.count():
        for p in PARTITIONS:
            producer.produce(TOPIC, str(n), partition=p, on_delivery=delivered)
        time.sleep(PACE)
        producer.poll(0)


def member():
    client = consumer(TOPIC + ".readers", {})
    client.subscribe([TOPIC])
    while True:
        for message in receive(client)[0]:
            show(message)


def follow():
    """Keeps its own positions, as Flink does, and goes back to them after an error."""
    client = consumer(TOPIC + ".unused", {"enable.auto.commit": False, "auto.offset.reset": "error"})
    positions, failed = [OFFSET_BEGINNING for _ in PARTITIONS], True
    while True:
        if failed:
            client.assign([TopicPartition(TOPIC, p, positions[p]) for p in PARTITIONS])
        messages, failed = receive(client)
        for message in messages:
            positions[message.partition()] = message.offset() + 1
            show(message)


def retry(call, *args):
    while True:
        try:
            return call(*args)
        except KafkaException as e:
            logging.warning("%s: %s", call.__name__, e)
            if not e.args[0].retriable():
                raise
            time.sleep(PACE)


def send_offsets(producer, offsets, group):
    """Raises TimeoutError if the call ignores its timeout; see docs/guides/transactions.md."""
    thread = futures.ThreadPoolExecutor(1)
    call = thread.submit(producer.send_offsets_to_transaction, offsets, group, 10)
    thread.shutdown(wait=False)
    call.result(65)  # At a node that is paused, the call may just wait for socket.timeout.ms.


def transact(producer, source, messages, commit):
    """Returns whether the copies are committed. After an exception that is unknown."""
    producer.begin_transaction()
    try:
        for m in messages:
            producer.produce(TOPIC, m.value() if commit else "aborted", m.value(), m.partition())
        ends = {m.partition(): TopicPartition(m.topic(), m.partition(), m.offset() + 1) for m in messages}
        retry(send_offsets, producer, list(ends.values()), source.consumer_group_metadata())
        if commit:
            retry(producer.commit_transaction)
            return True
        producer.flush()
    except KafkaException as e:
        if not e.args[0].txn_requires_abort():
            raise
    retry(producer.abort_transaction)
    return False


def copy_until_error(producer, source):
    # After a rebalance the consumer goes back to its commits, so what it has read before must be dropped.
    messages = []
    source.subscribe([sys.argv[4]], on_revoke=lambda *_: messages.clear())
    for n in itertools.count(1):
        time.sleep(PACE)
        messages.clear()
        while (m := source.poll(0)) is not None:
            if m.error():
                logging.warning(m.error())
            else:
                messages.append(m)
        if not messages:
            continue
        if transact(producer, source, messages, n % 4 != 0):
            for m in messages:
                report(partition=m.partition(), acked=int(m.value()))
        else:
            for p, m in {m.partition(): m for m in reversed(messages)}.items():
                source.seek(TopicPartition(m.topic(), p, m.offset()))


def copy():
    """Copies exactly once, and aborts every fourth transaction. A fatal error takes new clients."""
    while True:
        producer = Producer(COMMON | {"transactional.id": TOPIC, "debug": "broker,eos"})
        retry(producer.init_transactions)
        source = consumer(TOPIC, {"enable.auto.commit": False})
        try:
            copy_until_error(producer, source)
        except KafkaException as e:
            report(note=f"needs a new producer: {e}")
        except futures.TimeoutError:
            report(hangs=True)
        source.close()


logging.basicConfig(format="%(asctime)s %(message)s")
{"write": write, "member": member, "follow": follow, "copy": copy}[ROLE]()
