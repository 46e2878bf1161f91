# The variables, volumes and commands of Confluent's images.
services:
  metadata:
    image: gregor
    environment: {ZOOKEEPER_CLIENT_PORT: 32181, ZOOKEEPER_TICK_TIME: 2000}
    volumes: ["snapshots:/var/lib/zookeeper/data"]
    healthcheck: {test: echo ruok | nc localhost 32181 | grep imok, interval: 1s, retries: 60}
  kafka:
    image: gregor
    depends_on: [metadata]
    environment:
      KAFKA_BROKER_ID: 1
      KAFKA_ZOOKEEPER_CONNECT: metadata:32181
      KAFKA_ADVERTISED_LISTENERS: PLAINTEXT://kafka:9092
      KAFKA_OFFSETS_TOPIC_REPLICATION_FACTOR: 1
    volumes: ["data:/var/lib/kafka/data"]
  schemas:
    image: gregor
    environment: {SCHEMA_REGISTRY_HOST_NAME: schemas, SCHEMA_REGISTRY_KAFKASTORE_BOOTSTRAP_SERVERS: "PLAINTEXT://kafka:9092"}
    healthcheck: {test: "curl -f http://localhost:8081/subjects", interval: 1s, retries: 60}
volumes: {snapshots: {}, data: {}}
