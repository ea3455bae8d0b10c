"""The scenario of test/clients/kafka.go with confluent-kafka or kafka-python."""

import itertools
import json
import os
import sys

LIBRARY, ADDRESSES, TRANSPORT, STEP = sys.argv[1:]
PROTOCOL = "SASL_SSL" if TRANSPORT == "sasl-tls" else "SASL_PLAINTEXT"
HEADERS = [("from", b"python" * 33)]
BATCH_SIZE = 8192 if STEP == "send" else 512  # Nodes compress only large batches.


class Confluent:
    def __init__(self):
        import confluent_kafka.admin

        self.k = confluent_kafka
        self.settings = {
            "bootstrap.servers": ADDRESSES, "security.protocol": PROTOCOL, "ssl.ca.location": os.environ["CLIENT_CA"],
            "sasl.mechanism": "PLAIN", "sasl.username": "iggy", "sasl.password": "iggy",
        }
        self.admin = self.k.admin.AdminClient(self.settings)
        self.producer = None

    def topics(self):
        return {name: len(t.partitions) for name, t in self.admin.list_topics(timeout=30).topics.items()}

    def create(self, topic, partitions):
        self.admin.create_topics([self.k.admin.NewTopic(topic, partitions)])[topic].result()

    def send(self, topic, numbers, **where):
        if self.producer is None:
            self.producer = self.k.Producer(self.settings | {"enable.idempotence": True, "batch.size": BATCH_SIZE})
        errors = []
        for n in numbers:
            self.producer.produce(topic, str(n), headers=HEADERS, on_delivery=lambda error, _: errors.append(error), **where)
        self.producer.flush()
        if any(errors):
            raise self.k.KafkaException(next(filter(None, errors)))

    def consumer(self, group):
        return self.k.Consumer(self.settings | {
            "group.id": group, "auto.offset.reset": "earliest", "enable.auto.commit": False,
            "session.timeout.ms": 6000, "heartbeat.interval.ms": 500,
        })

    def poll(self, consumer):
        return [(m.partition(), int(m.value()), m.headers()) for m in consumer.consume(1000, 0.1) if not m.error()]

    def commit(self, consumer):
        consumer.commit()

    def store(self, consumer, topic, offset):
        consumer.commit(offsets=[self.k.TopicPartition(topic, 0, offset)], asynchronous=False)
        return consumer.committed([self.k.TopicPartition(topic, 0)])[0].offset


class KafkaPython:
    def __init__(self):
        import kafka.admin

        self.k = kafka
        self.settings = dict(
            bootstrap_servers=ADDRESSES.split(","), security_protocol=PROTOCOL, ssl_cafile=os.environ["CLIENT_CA"],
            sasl_mechanism="PLAIN", sasl_plain_username="iggy", sasl_plain_password="iggy",
        )
        self.admin = self.k.KafkaAdminClient(**self.settings)
        self.producer = None

    def topics(self):
        return {t["name"]: len(t["partitions"]) for t in self.admin.describe_topics()}

    def create(self, topic, partitions):
        self.admin.create_topics({topic: {"num_partitions": partitions}})

    def send(self, topic, numbers, **where):
        if self.producer is None:
            self.producer = self.k.KafkaProducer(enable_idempotence=True, batch_size=BATCH_SIZE, **self.settings)
        for sent in [self.producer.send(topic, b"%d" % n, headers=HEADERS, **where) for n in numbers]:
            sent.get()

    def consumer(self, group):
        return self.k.KafkaConsumer(
            group_id=group, auto_offset_reset="earliest", enable_auto_commit=False,
            session_timeout_ms=6000, heartbeat_interval_ms=500, **self.settings,
        )

    def poll(self, consumer):
        return [(m.partition, int(m.value), m.headers) for batch in consumer.poll(1000).values() for m in batch]

    def commit(self, consumer):
        consumer.commit_async()

    def store(self, consumer, topic, offset):
        partition = self.k.TopicPartition(topic, 0)
        consumer.commit({partition: self.k.OffsetAndMetadata(offset, "", -1)})
        return consumer.committed(partition)


def say(**facts):
    print(json.dumps(facts), flush=True)


def made(c, topic, partitions):
    if topic not in c.topics():
        c.create(topic, partitions)
    return topic


def reader(c, topic, partitions):
    consumer = c.consumer(topic)
    consumer.assign([c.k.TopicPartition(topic, p) for p in range(partitions)])
    return consumer


def take(c, consumer, count):
    got = []
    while len(got) < count:
        got += c.poll(consumer)
    return got


def login(c):
    c.topics()


def create(c):
    topic = made(c, "created.created", 3)
    return {"partitions": c.topics()[topic]}


def send(c):
    topic = made(c, "sent.sent", 3)
    for batch in range(100):
        c.send(topic, range(batch * 100, batch * 100 + 100), key=b"key-%d" % (batch % 6))
    got = take(c, reader(c, topic, 3), 10_000)
    return {
        "partitions": [[n for at, n, _ in got if at == p] for p in range(3)],
        "headers": sum(headers == HEADERS for _, _, headers in got),
    }


def offsets(c):
    topic = made(c, "stored.stored", 1)
    c.send(topic, range(100))
    stored = c.store(c.consumer(topic), topic, 42)
    return {"stored": stored, "next": take(c, reader(c, topic, 1), 1)[0][1]}


def feed(c):
    topic = made(c, "shared.shared", 4)
    first = int(os.environ["CLIENT_FED"])
    for p in range(4):
        c.send(topic, range(first + p * 100, first + p * 100 + 100), partition=p)


def member(c):
    consumer = c.consumer("members")
    consumer.subscribe(["shared.shared"])
    while True:
        got = c.poll(consumer)
        say(read=[n for _, n, _ in got], assigned=len(consumer.assignment()))
        if got:
            c.commit(consumer)


def write(c):
    topic = made(c, "written.written", 1)
    for n in itertools.count(0, 100):
        c.send(topic, range(n, n + 100))
        say(acked=n + 100)


def read(c):
    consumer = reader(c, "written.written", 1)
    while True:
        say(read=[n for _, n, _ in c.poll(consumer)])


try:
    say(step=STEP, **globals()[STEP](Confluent() if LIBRARY == "confluent-kafka" else KafkaPython()) or {})
except Exception as error:
    say(step=STEP, error=repr(error))
