# The pods need a shell, so the minimal image does not work.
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
# If one of them looks like a password, the chart keeps all in a Secret instead of a ConfigMap.
config: {}
# More variables, as in a pod. They win over config: KAFKA_A_B sets the property a.b.
env: []
# A Secret with key stores and login files, mounted at /etc/kafka/secrets.
secretName: ""
# A Secret whose keys become variables, such as KAFKA_SSL_KEYSTORE_PASSWORD.
extraEnvVarsSecret: ""
extraVolumes: []
extraVolumeMounts: []

# Logins with SASL/PLAIN on all listeners.
sasl:
  # A Secret with the keys client-passwords (separated by commas), inter-broker-password and controller-password.
  existingSecret: ""
  client:
    users: [] # user1
  interbroker:
    user: inter_broker_user
  controller:
    user: controller_user

# PLAINTEXT, SSL, SASL_PLAINTEXT or SASL_SSL. TLS also needs the settings ssl.* in config.
listeners:
  # The listener BROKER, which the brokers use too.
  client:
    protocol: "" # SASL_PLAINTEXT with sasl.existingSecret, and otherwise PLAINTEXT
  controller:
    protocol: "" # that of the client listener
  external:
    protocol: "" # that of the client listener

# The Service for clients inside Kubernetes.
service:
  labels: {}
  annotations: {}
  # The ports of listeners that env adds, such as {name: tls, port: 9095}.
  extraPorts: []

# The listener EXTERNAL, and a Service for each pod. A pod asks Kubernetes for its address unless the values tell it.
externalAccess:
  enabled: false
  # Allows load balancers and node ports with neither a login nor source ranges. Everybody who reaches them can read and delete all data.
  insecure: false
  service:
    # LoadBalancer, NodePort, or ClusterIP behind a proxy of your own.
    type: LoadBalancer
    port: 9094
    # These lists have one entry for each pod.
    loadBalancerNames: []
    loadBalancerIPs: []
    loadBalancerAnnotations: []
    nodePorts: []
    # The host of the node ports. By default the address of the pod's Node.
    domain: ""
    loadBalancerClass: ""
    loadBalancerSourceRanges: []
    externalTrafficPolicy: ""
    labels: {}
    annotations: {}

rack:
  # The label of the Nodes that becomes broker.rack, and over whose values the pods spread.
  # "enabled: true" is short for topology.kubernetes.io/zone.
  topologyKey: ""

# The chart creates an account if it has a name or annotations, or if rack or externalAccess needs one. Otherwise the pods have the
# namespace's default account. Add "create: false" for an account that exists, or "create: true" to get one in any case.
serviceAccount:
  name: ""
  annotations: {}
  automountServiceAccountToken: false
rbac:
  # Lets the account get Nodes and Services, if rack or externalAccess needs that.
  create: true

metrics:
  # For the Prometheus Operator.
  podMonitor:
    enabled: false
    namespace: ""
    labels: {}
    interval: ""
    scrapeTimeout: ""
    tlsConfig: {}
    # With an authorizer, the metrics of topics and groups need the login of a user with Describe on the cluster.
    basicAuth: {}
    oauth2: {}
    relabelings: []
    metricRelabelings: []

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
  # These win over podLabels and podAnnotations, for example to turn off a sidecar that would keep a Job from ending.
  podLabels: {}
  podAnnotations: {}

# After each install and upgrade, a Job runs gregor apply with this file. It removes nothing, and restarts no broker.
clusterFile:
  # The text of the file, as from --set-file clusterFile.content=cluster.yaml. Its passwords can be in secretName or extraEnvVarsSecret.
  content: ""
  # The port of the listener that the Job uses.
  port: 9092
  # A file in the Secret of secretName, with the client's settings for TLS and the login.
  commandConfig: ""
  # These win over podLabels and podAnnotations, as for scaleDown.
  podLabels: {}
  podAnnotations: {}

storage:
  # An upgrade with a larger size prints the commands that grow the volumes.
  size: 10Gi
  className: "" # the default class

resources:
  requests:
    cpu: 250m
    memory: 512Mi

updateStrategy:
  # With OnDelete an upgrade stops no pod, and each pod that you delete gets the new revision.
  type: RollingUpdate
# How long a replaced pod must be ready before the next one is deleted.
minReadySeconds: 10
# How long a deleted pod goes on serving while its stop would cost the quorum or acks=all: 30 days. 0 turns this protection off.
waitForSyncSeconds: 2592000
# How long it may then take to hand over its partitions and sync its logs. After that the node is killed.
shutdownSeconds: 120

clusterDomain: cluster.local

# These are added to a context that meets the Pod Security Standard "restricted". "enabled: false" leaves a whole context out.
# On OpenShift the ids 1000 are left out. global.compatibility.openshift.adaptSecurityContext is auto, force or disabled.
podSecurityContext:
  runAsUser: 1000
  runAsGroup: 1000
  fsGroup: 1000
containerSecurityContext: {}

# For all objects and pods.
commonLabels: {}
commonAnnotations: {}
podLabels: {}
podAnnotations: {}
priorityClassName: ""
nodeSelector: {}
tolerations: []
# By default the pods prefer different machines.
affinity: {}
# An entry needs only its topologyKey. The defaults are maxSkew 1, ScheduleAnyway, and the labels of the brokers.
topologySpreadConstraints: []

# Do not set this. If it is missing, --reuse-values has brought the defaults of a chart before 0.4.0, and the upgrade is refused.
valuesVersion: 2
