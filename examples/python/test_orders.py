import unittest

from confluent_kafka import Consumer, TopicPartition

import orders


class OrdersTest(unittest.TestCase):
    def test_the_group_commits_each_order(self):
        written = orders.produce()
        orders.consume(set(written))

        # A committed offset is the offset of the next record to read.
        observer = Consumer(orders.connection() | {"group.id": "billing"})
        self.addCleanup(observer.close)
        for partition, offset in written:
            [committed] = observer.committed([TopicPartition("orders", partition)], timeout=20)
            self.assertGreater(committed.offset, offset)
