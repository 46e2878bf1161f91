# A ZooKeeper that requires a login.
services:
  zookeeper:
    image: gregor
    user: "1001"
    environment:
      ZOO_SERVER_ID: 1
      ZOO_PORT_NUMBER: 2182
      ZOO_ENABLE_AUTH: "yes"
      ZOO_SERVER_USERS: kafka
      ZOO_SERVER_PASSWORDS: of-kafka
    volumes: ["tree:/bitnami"]
    healthcheck: {test: /opt/bitnami/zookeeper/bin/zkServer.sh status, interval: 1s, retries: 60}
  kafka:
    image: gregor
    user: "1001"
    depends_on: [zookeeper]
    entrypoint: [/opt/bitnami/scripts/kafka/entrypoint.sh, /run.sh]
    environment:
      KAFKA_CFG_ZOOKEEPER_CONNECT: zookeeper:2182
      KAFKA_ZOOKEEPER_USER: kafka
      KAFKA_ZOOKEEPER_PASSWORD: of-kafka
    volumes: ["data:/bitnami"]
volumes: {tree: {}, data: {}}
