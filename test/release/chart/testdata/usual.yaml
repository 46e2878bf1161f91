# The values that users of other charts expect.
commonLabels: {cost-centre: 12345678}
commonAnnotations: {owner: data}
podLabels: {team: payments, app.kubernetes.io/name: ignored}
priorityClassName: important
podSecurityContext: {runAsUser: 54321, runAsGroup: 0, fsGroup: null}
containerSecurityContext: {readOnlyRootFilesystem: false}
serviceAccount: {name: brokers, annotations: {eks.amazonaws.com/role-arn: role}}
rack: {enabled: true}
topologySpreadConstraints: [{topologyKey: topology.kubernetes.io/zone, whenUnsatisfiable: DoNotSchedule}]
service: {extraPorts: [{name: tls, port: 9095}]}
extraVolumes: [{name: scratch, emptyDir: {}}]
extraVolumeMounts: [{name: scratch, mountPath: /tmp}]
extraEnvVarsSecret: variables
externalAccess:
  enabled: true
  service:
    loadBalancerNames: [a.test, b.test, c.test]
    loadBalancerAnnotations: [{name: a}, {name: b}, {name: c}]
    loadBalancerSourceRanges: [127.0.0.0/8]
    externalTrafficPolicy: Local
