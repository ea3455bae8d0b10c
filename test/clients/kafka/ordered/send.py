"""Sends jobs at the defaults of confluent-kafka or of Iggy's SDK: see ordered_queue.go."""

import asyncio
import sys

CLIENT, ADDRESS, JOBS, *TOPICS = sys.argv[1:]


def jobs():
    return [(topic, job.split(":")[0], job) for topic in TOPICS for job in JOBS.split(",")]


def send_with_confluent():
    from confluent_kafka import Producer

    producer = Producer({"bootstrap.servers": ADDRESS})
    for topic, key, job in jobs():
        producer.produce(topic, job, key, on_delivery=lambda error, m: error and print("refused", m.topic(), error))
        producer.flush()


async def send_with_iggy():
    from apache_iggy import IggyClient, Partitioning, SendMessage

    client = IggyClient.from_connection_string(f"iggy+tcp://iggy:iggy@{ADDRESS}")
    await client.connect()
    for topic, key, job in jobs():
        try:
            await client.send_messages(*topic.split("."), Partitioning.messages_key(key), [SendMessage(job)])
        except Exception as error:
            print("refused", topic, error)


if CLIENT == "confluent-kafka":
    send_with_confluent()
else:
    asyncio.run(send_with_iggy())
