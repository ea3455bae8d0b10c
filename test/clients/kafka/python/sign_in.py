"""Makes the attempts of test/clients/kafka_sign_in.go, which describes the arguments and the output."""

import sys
import time
from pathlib import Path

from confluent_kafka import Consumer, KafkaError, KafkaException, Producer

USER, TOPIC, PARTITIONS = "app", "orders", 3


def credentials(mechanism: str, secret: str) -> dict[str, object]:
    if mechanism == "certificate":
        return {"security.protocol": "SSL", "ssl.certificate.location": secret, "ssl.key.location": secret}
    sasl: dict[str, object] = {"security.protocol": "SASL_SSL", "sasl.mechanism": mechanism}
    if mechanism == "OAUTHBEARER":
        return sasl | {"oauth_cb": lambda _: (Path(secret).read_text().strip(), time.time() + 3600)}
    return sasl | {"sasl.username": USER, "sasl.password": secret}


def is_refusal(error: KafkaError) -> bool:
    """librdkafka has no code for a refused certificate, so the alert of TLS tells it from a lost connection."""
    return error.code() == KafkaError._AUTHENTICATION or "alert bad certificate" in error.str()


def outcome(name: str, settings: dict[str, object]) -> str:
    errors: list[KafkaError] = []
    producer = Producer(settings | {"error_cb": errors.append})
    topics: list[str] | None = None
    while topics is None:
        try:
            topics = sorted(producer.list_topics(timeout=1).topics)
        except KafkaException:
            # librdkafka retries a refused sign-in for ever, and reports it only to the callback.
            producer.poll(0)
            if any(map(is_refusal, errors)):
                producer.close()
                return "refused"
    failures: list[KafkaError | None] = []
    for partition in range(PARTITIONS):
        producer.produce(TOPIC, name, partition=partition, on_delivery=lambda error, _: failures.append(error))
    producer.flush()
    producer.close()
    if any(failures):
        return f"send: {failures}"
    consumer = Consumer(settings | {"group.id": name, "auto.offset.reset": "earliest", "enable.auto.commit": False})
    consumer.subscribe([TOPIC])
    read: list[str] = []
    while len(read) < PARTITIONS:
        message = consumer.poll()
        if message.error():
            raise KafkaException(message.error())
        if message.value() == name.encode():
            read.append(str(message.partition()))
    consumer.commit(asynchronous=False)
    consumer.close()
    return f"saw {' '.join(topics)}, read {' '.join(sorted(read))}"


def main(addresses: str, ca_file: str, *attempts: str) -> None:
    for name, mechanism, secret in zip(attempts[::3], attempts[1::3], attempts[2::3]):
        settings = credentials(mechanism, secret) | {"bootstrap.servers": addresses, "ssl.ca.location": ca_file}
        # One write keeps the log lines of librdkafka's threads out of the line.
        print(f"{name}: {outcome(name, settings)}\n", end="", flush=True)


main(*sys.argv[1:])
