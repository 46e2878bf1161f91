---
# Source: gregor/templates/disruptionbudget.yaml
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: gregor
  labels:
    app.kubernetes.io/instance: gregor
    app.kubernetes.io/name: gregor
spec:
  maxUnavailable: 1
  selector:
    matchLabels:
      app.kubernetes.io/name: gregor
      app.kubernetes.io/instance: "gregor"

---
# Source: gregor/templates/configmap.yaml
apiVersion: v1
kind: ConfigMap
metadata:
  name: gregor-3c4e15aa7c
  labels:
    app.kubernetes.io/instance: gregor
    app.kubernetes.io/name: gregor
  annotations:
    argocd.argoproj.io/compare-options: IgnoreExtraneous
    argocd.argoproj.io/sync-options: Prune=false
    helm.sh/resource-policy: keep
data:
  server.properties: |
    controller.listener.names=CONTROLLER
    default.replication.factor=3
    deleted.topic.retention.ms=86400000
    inter.broker.listener.name=BROKER
    listener.security.protocol.map=BROKER:PLAINTEXT,CONTROLLER:PLAINTEXT
    log.dirs=/var/lib/kafka/data/log
    min.insync.replicas=2
    min.insync.replicas.follow.file=true
    offsets.topic.replication.factor=3
    share.coordinator.state.topic.min.isr=2
    share.coordinator.state.topic.replication.factor=3
    transaction.state.log.min.isr=2
    transaction.state.log.replication.factor=3
    web.listener=http://:8092

---
# Source: gregor/templates/services.yaml
apiVersion: v1
kind: Service
metadata:
  name: gregor
  labels:
    app.kubernetes.io/instance: gregor
    app.kubernetes.io/name: gregor
spec:
  selector:
    app.kubernetes.io/name: gregor
    app.kubernetes.io/instance: "gregor"
  ports:
    - {name: kafka, port: 9092}
---
# Source: gregor/templates/services.yaml
apiVersion: v1
kind: Service
metadata:
  name: gregor-nodes
  labels:
    app.kubernetes.io/instance: gregor
    app.kubernetes.io/name: gregor
spec:
  clusterIP: None
  # Nodes must reach each other to become ready, and while they wait to stop.
  publishNotReadyAddresses: true
  selector:
    app.kubernetes.io/name: gregor
    app.kubernetes.io/instance: "gregor"
  ports:
    - {name: kafka, port: 9092}
    - {name: controller, port: 9093}
    - {name: web, port: 8092, targetPort: web}
---
# Source: gregor/templates/services.yaml
# This name resolves while some pod is ready and not being deleted. A pod that waits to stop learns from it that all are going.
apiVersion: v1
kind: Service
metadata:
  name: gregor-ready
  labels:
    app.kubernetes.io/instance: gregor
    app.kubernetes.io/name: gregor
  annotations:
    argocd.argoproj.io/compare-options: IgnoreExtraneous
    argocd.argoproj.io/sync-options: Prune=false
    helm.sh/resource-policy: keep
spec:
  clusterIP: None
  selector:
    app.kubernetes.io/name: gregor
    app.kubernetes.io/instance: "gregor"
  ports:
    - {name: kafka, port: 9092}

---
# Source: gregor/templates/statefulset.yaml
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: gregor
  labels:
    app.kubernetes.io/instance: gregor
    app.kubernetes.io/name: gregor
  annotations:
    gregor/pod-checksum: 43a00b0db4fec5147eff4c0d7fec9ec32fea237ffbb8b7ad38609b1682ae9f58
spec:
  serviceName: gregor-nodes
  replicas: 3
  # No node is ready without the controllers, so all start together. Updates still go pod by pod.
  podManagementPolicy: Parallel
  updateStrategy:
    type: RollingUpdate
  minReadySeconds: 10
  selector:
    matchLabels:
      app.kubernetes.io/name: gregor
      app.kubernetes.io/instance: "gregor"
  template:
    metadata:
      labels:
        app.kubernetes.io/instance: gregor
        app.kubernetes.io/name: gregor
      annotations:
        config.alpha.linkerd.io/proxy-enable-native-sidecar: "true"
        sidecar.istio.io/nativeSidecar: "true"
    spec:
      automountServiceAccountToken: false
      enableServiceLinks: false
      securityContext:
        fsGroup: 1000
        fsGroupChangePolicy: OnRootMismatch
        runAsGroup: 1000
        runAsNonRoot: true
        runAsUser: 1000
        seccompProfile:
          type: RuntimeDefault
      terminationGracePeriodSeconds: 2592120
      affinity:
        podAntiAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              podAffinityTerm:
                topologyKey: kubernetes.io/hostname
                labelSelector:
                  matchLabels:
                    app.kubernetes.io/instance: gregor
                    app.kubernetes.io/name: gregor
      containers:
        - name: gregor
          image: "gregor:0.0.0"
          imagePullPolicy: IfNotPresent
          terminationMessagePolicy: FallbackToLogsOnError
          securityContext:
            allowPrivilegeEscalation: false
            capabilities:
              drop:
              - ALL
            readOnlyRootFilesystem: true
          resources:
            requests:
              cpu: 250m
              memory: 512Mi
          command:
            - sh
            - -c
            - |
              export KAFKA_NODE_ID=${POD_NAME##*-} KAFKA_PROCESS_ROLES=broker
              export KAFKA_CONTROLLER_QUORUM_VOTERS=0@gregor-0.gregor-nodes:9093,1@gregor-1.gregor-nodes:9093,2@gregor-2.gregor-nodes:9093
              export KAFKA_LISTENERS=${KAFKA_LISTENERS:-BROKER://:9092}
              export KAFKA_ADVERTISED_LISTENERS=${KAFKA_ADVERTISED_LISTENERS:-BROKER://$POD_HOST:9092}
              if [ "$KAFKA_NODE_ID" -lt 3 ]; then
                KAFKA_PROCESS_ROLES=broker,controller
                KAFKA_LISTENERS=$KAFKA_LISTENERS,CONTROLLER://:9093
                KAFKA_ADVERTISED_LISTENERS=$KAFKA_ADVERTISED_LISTENERS,CONTROLLER://$POD_HOST:9093
              fi
              export CLUSTER_ID=${CLUSTER_ID:-auto}
              gregor pod --help >/dev/null 2>&1 || { echo "This chart needs an image of 0.4.0 or later; change image.tag." >&2; exit 1; }
              # Kubernetes would give a hung shutdown the rest of the long grace period. timeout passes SIGTERM on, and later kills the node.
              exec timeout --foreground --preserve-status --kill-after 120 0 gregor container
          env:
            - name: POD_NAME
              valueFrom: {fieldRef: {fieldPath: metadata.name}}
            - name: POD_NAMESPACE
              valueFrom: {fieldRef: {fieldPath: metadata.namespace}}
            - name: POD_HOST
              value: $(POD_NAME).gregor-nodes.$(POD_NAMESPACE).svc.cluster.local
          ports:
            - {name: kafka, containerPort: 9092}
            - {name: controller, containerPort: 9093}
            - {name: web, containerPort: 8092}
          # This also answers during a long recovery, so there is no startup probe.
          livenessProbe:
            httpGet: {path: /health, port: 8092, scheme: HTTP}
            timeoutSeconds: 5
            failureThreshold: 6
            # A node that hangs does not get the pod's long grace period. Its preStop hook gives up after a minute.
            terminationGracePeriodSeconds: 210
          # A pod is ready when its replicas have caught up. Updates and evictions wait for that.
          readinessProbe:
            httpGet: {path: /ready, port: 8092, scheme: HTTP}
            periodSeconds: 5
            timeoutSeconds: 5
          # A deleted pod goes on serving while its stop would cost the quorum or acks=all.
          lifecycle:
            preStop:
              exec:
                command:
                  - sh
                  - -c
                  - |
                    exec gregor pod await-stop --url http://localhost:8092 --timeout-seconds 2592000 \
                      --staying "gregor-ready.$POD_NAMESPACE.svc.cluster.local."
          volumeMounts:
            - {name: data, mountPath: /var/lib/kafka/data}
            - {name: config, mountPath: /mnt/shared/config, readOnly: true}
      volumes:
        - name: config
          configMap:
            name: gregor-3c4e15aa7c
  volumeClaimTemplates:
    - metadata:
        name: data
        # Kubernetes refuses a change here. Another set of voters could lose metadata.
        annotations:
          gregor/controllers: "3"
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests:
            storage: "10Gi"
