# TLS and logins everywhere, another web.listener, racks, load balancers, and a user like those of OpenShift.
podSecurityContext: {runAsUser: 1000680000, runAsGroup: 0}
rack: {topologyKey: topology.kubernetes.io/zone}
externalAccess: {enabled: true}
sasl: {existingSecret: passwords, client: {users: [alice, bob]}}
listeners: {client: {protocol: SASL_SSL}}
secretName: stores
config:
  web.listener: https://:8443
  ssl.keystore.type: PEM
  ssl.keystore.location: /etc/kafka/secrets/node.pem
  ssl.truststore.type: PEM
  ssl.truststore.location: /etc/kafka/secrets/ca.crt
