# ZooKeeper has no variable, so only the names of the first two services tell their role.
services:
  zk: {image: gregor}
  zookeeper: {image: gregor, container_name: spare}
  kafka:
    image: gregor
    depends_on: [zk]
    command: start-kafka.sh
    environment:
      KAFKA_ZOOKEEPER_CONNECT: zk:2181
      HOSTNAME_COMMAND: echo KAFKA | tr A-Z a-z
      KAFKA_CREATE_TOPICS: orders:3:1:compact,wide:1:2
      KAFKA_GROUP_INITIAL_REBALANCE_DELAY_MS: 0
    volumes: ["data:/kafka"]
volumes: {data: {}}
