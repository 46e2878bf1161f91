"""librdkafka's consumers join a group of KIP-848 one after the other: consumer_protocol.py BROKER TOPIC. The topic has 6 partitions."""

import sys
import time

from confluent_kafka import Consumer, Producer

broker, topic = sys.argv[1:]
producer = Producer({"bootstrap.servers": broker})
members, read = [], []
for subscription in [topic, "^" + topic[:-1] + ".", topic]:
    members.append(Consumer({"bootstrap.servers": broker, "group.id": topic, "group.protocol": "consumer", "auto.offset.reset": "earliest"}))
    members[-1].subscribe([subscription])
    for partition in range(6):
        producer.produce(topic, f"{len(members)}-{partition}", partition=partition)
    producer.flush()
    deadline = time.time() + 60
    while len(set(read)) < 6 * len(members) or any(len(m.assignment()) != 6 // len(members) for m in members):
        assert time.time() < deadline, (read, [m.assignment() for m in members])
        for member in members:
            for message in member.consume(10, 0.02):
                assert not message.error(), message.error()
                read.append(message.value())
for member in members:
    member.close()
print(len(read), "records")
