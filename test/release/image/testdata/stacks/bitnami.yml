# An ensemble that requires a login. The broker knows only the second member.
x-member: &member
  ZOO_SERVERS: first:2888:3888,second:2888:3888
  ZOO_ENABLE_AUTH: "yes"
  ZOO_SERVER_USERS: kafka
  ZOO_SERVER_PASSWORDS: of-kafka
services:
  first:
    image: gregor
    user: "1001"
    environment: {<<: *member, ZOO_SERVER_ID: 1}
    volumes: ["tree:/bitnami"]
  second:
    image: gregor
    depends_on: [first]
    environment: {<<: *member, ZOO_SERVER_ID: 2, ZOO_PORT_NUMBER: 2182}
    healthcheck: {test: /opt/bitnami/zookeeper/bin/zkServer.sh status, interval: 1s, retries: 60}
  kafka:
    image: gregor
    user: "1001"
    depends_on: [second]
    entrypoint: [/opt/bitnami/scripts/kafka/entrypoint.sh, /run.sh]
    environment:
      KAFKA_CFG_ZOOKEEPER_CONNECT: second:2182
      KAFKA_ZOOKEEPER_USER: kafka
      KAFKA_ZOOKEEPER_PASSWORD: of-kafka
    volumes: ["data:/bitnami"]
volumes: {tree: {}, data: {}}
