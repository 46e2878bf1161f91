# To compare a cluster with this file: gregor apply --file FILE

settings:
  message.max.bytes: 2000000
  min.insync.replicas: 1

topics:
  - name: "0123"
    partitions: 1
    replicas: 1
  - name: orders
    partitions: 3
    replicas: 1
    settings:
      cleanup.policy: "compact,delete"
      min.cleanable.dirty.ratio: 0.25
      retention.ms: 2592000000

groups:
  - name: workers
    settings:
      share.auto.offset.reset: earliest

acls:
  - principal: User:alice
    cluster: true
    allow: [DescribeConfigs]
  - principal: User:alice
    group: "*"
    host: "127.0.0.1"
    allow: [Read]
  - principal: User:alice
    topic: orders
    pattern: prefixed
    allow: [Read, Write]
    deny: [Delete]

quotas:
  - user: alice
    default: [client-id]
    limits:
      producer_byte_rate: 1048576
      request_percentage: 12.5
  - default: [ip]
    limits:
      connection_creation_rate: 1000

users:
  - name: alice
    mechanisms: [SCRAM-SHA-256, SCRAM-SHA-512]
    password: {file: alice.password}
