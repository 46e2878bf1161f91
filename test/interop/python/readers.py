"""Two consumers of librdkafka print "KIND OFFSET=VALUE" for each record until they are killed: readers.py BROKER TOPIC."""

import sys

from confluent_kafka import OFFSET_BEGINNING, Consumer, TopicPartition

broker, topic = sys.argv[1:]
settings = {"bootstrap.servers": broker, "auto.offset.reset": "earliest", "auto.commit.interval.ms": 100}
member = Consumer({**settings, "group.id": topic + "-rdkafka-consumer", "group.protocol": "consumer"})
member.subscribe([topic])
assigned = Consumer({**settings, "group.id": "unused", "enable.auto.commit": False})
assigned.assign([TopicPartition(topic, 0, OFFSET_BEGINNING)])
while True:
    for kind, consumer in [("rdkafka-consumer", member), ("rdkafka-assigned", assigned)]:
        for message in consumer.consume(100, 0.05):
            text = message.error() or f"{message.offset()}={message.value().decode()}"
            sys.stdout.write(f"{kind} {text}\n")
            sys.stdout.flush()
