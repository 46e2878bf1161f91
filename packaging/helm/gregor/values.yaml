image:
  repository: gregor
  tag: "" # the version of the chart
  pullPolicy: IfNotPresent
imagePullSecrets: []

# Every pod is a broker. If you lower the number, the upgrade first decommissions the last pods: see scaleDown.
replicas: 3
# The first pods are also controllers: 1, 3 or 5. This cannot be changed later.
controllers: 3

# Kafka's properties, such as log.retention.hours: 24. They win over those of the chart. A change restarts the pods one by one.
config: {}
# More variables, as in a pod. They win over config: KAFKA_A_B sets the property a.b.
env: []
# A Secret with key stores and login files, mounted at /etc/kafka/secrets.
secretName: ""

# The schema registry, at port 8081 of the Service. It asks for a login if config gives the brokers logins or ACLs.
schemaRegistry:
  enabled: false
  # https, with the settings ssl.* or listener.name.registry.ssl.* of config.
  tls: false

console:
  # The console without a login, at port 8092 of each pod. Everybody who reaches a pod can then read and delete all data.
  insecure: false

# Two Jobs decommission the brokers that a lower value of replicas removes. Give helm upgrade a --timeout that is enough for the copies.
scaleDown:
  enabled: true
  # The present number of replicas, for tools that render the chart without the cluster, such as helm template.
  from: 0
  # The port of the listener that the Jobs use.
  port: 9092
  # A file in the Secret of secretName, with the client's settings for TLS and the login.
  commandConfig: ""
  # Bytes per second and broker, such as 100MB. By default that of gregor decommission.
  throttle: ""

storage:
  size: 10Gi
  className: "" # the default class

resources:
  requests:
    cpu: 250m
    memory: 512Mi

# How long a pod waits, before it stops, for all replicas of the cluster to be in sync.
waitForSyncSeconds: 120
# How long it may then take to hand over its partitions and sync its logs.
shutdownSeconds: 120

clusterDomain: cluster.local
podAnnotations: {}
nodeSelector: {}
tolerations: []
# By default the pods prefer different machines.
affinity: {}
