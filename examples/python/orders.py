"""Writes three orders to the topic "orders", and reads them in the group "billing"."""

import os
import sys

from confluent_kafka import Consumer, Producer

ORDERS = {"ann": "2 coffees", "bob": "1 tea", "eve": "3 cakes"}


def connection():
    """Returns the settings that the producer and the consumer share."""
    settings = {"bootstrap.servers": os.environ.get("KAFKA_BOOTSTRAP_SERVERS", "localhost:9092")}
    if "KAFKA_USERNAME" in os.environ:
        settings |= {
            "security.protocol": "SASL_SSL",
            "ssl.ca.location": os.environ["KAFKA_CA_FILE"],
            "sasl.mechanism": "SCRAM-SHA-512",
            "sasl.username": os.environ["KAFKA_USERNAME"],
            "sasl.password": os.environ["KAFKA_PASSWORD"],
        }
    return settings


def produce():
    """Writes the orders, and returns the partition and the offset of each."""
    producer = Producer(connection() | {
        "enable.idempotence": True,  # a retry writes no duplicate
        "partitioner": "murmur2_random",  # a key gets the same partition as with Java's client
        "delivery.timeout.ms": 20000,  # give up after 20 seconds instead of 5 minutes
    })
    written = set()

    def on_delivery(error, record):
        if error:
            print(f"cannot write the order of {record.key().decode()}: {error}", file=sys.stderr)
            return
        written.add((record.partition(), record.offset()))
        print(f"wrote {record.key().decode()} to partition {record.partition()} at offset {record.offset()}")

    for customer, order in ORDERS.items():
        producer.produce("orders", key=customer, value=order, on_delivery=on_delivery)
    producer.flush()  # waits until on_delivery was called for each record
    if len(written) < len(ORDERS):
        sys.exit(1)
    return written


def consume(unread):
    """Prints orders until it has seen all unread ones. A service would loop until it is stopped."""
    consumer = Consumer(connection() | {
        "group.id": "billing",
        "auto.offset.reset": "earliest",  # a new group begins with the oldest record
        "enable.auto.commit": False,
    })
    consumer.subscribe(["orders"])
    try:
        while unread:
            record = consumer.poll(1.0)
            if record is None:
                continue
            if record.error():
                sys.exit(f"cannot read: {record.error()}")
            print(f"read {(record.key() or b'').decode()}: {(record.value() or b'').decode()}")
            consumer.commit(record, asynchronous=False)  # only after the record was handled
            unread.discard((record.partition(), record.offset()))
    finally:
        consumer.close()


if __name__ == "__main__":
    consume(produce())
