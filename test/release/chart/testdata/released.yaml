# Every value that the defaults of release 0.3.0 leave empty.
replicas: 4
image: {repository: registry.example.org/gregor, tag: "1.0.0"}
imagePullSecrets: [{name: registry}]
config:
  log.retention.bytes: 10737418240
  auto.create.topics.enable: false
  broker.rack: "a\\b\nnode.id=7"
env: [{name: KAFKA_BROKER_RACK, value: $(POD_NAME)}]
secretName: stores
storage: {className: fast}
podAnnotations: {prometheus.io/port: 8092}
nodeSelector: {disk: ssd}
tolerations: [{key: kafka, operator: Exists}]
affinity: {nodeAffinity: {}}
schemaRegistry: {enabled: true}
console: {insecure: true}
