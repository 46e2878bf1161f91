{{- if lt (int .Values.replicas) (int .Values.controllers) }}
{{- fail "replicas is less than controllers; for a single node set both to 1" }}
{{- end -}}
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ include "gregor.name" . }}
  labels: {{- include "gregor.labels" . | nindent 4 }}
spec:
  serviceName: {{ include "gregor.name" . }}-nodes
  replicas: {{ .Values.replicas }}
  # No node is ready without the controllers, so all start together. Updates still go pod by pod.
  podManagementPolicy: Parallel
  updateStrategy:
    type: RollingUpdate
  minReadySeconds: 10
  selector:
    matchLabels: {{- include "gregor.labels" . | nindent 6 }}
  template:
    metadata:
      labels: {{- include "gregor.labels" . | nindent 8 }}
      annotations:
        checksum/config: {{ include "gregor.properties" . | sha256sum }}
        {{- range $key, $value := .Values.podAnnotations }}
        {{ quote $key }}: {{ quote $value }}
        {{- end }}
    spec:
      automountServiceAccountToken: false
      enableServiceLinks: false
      terminationGracePeriodSeconds: {{ add .Values.waitForSyncSeconds .Values.shutdownSeconds }}
      securityContext:
        runAsNonRoot: true
        runAsUser: 1000
        runAsGroup: 1000
        fsGroup: 1000
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile: {type: RuntimeDefault}
      {{- range $key, $value := pick .Values "imagePullSecrets" "nodeSelector" "tolerations" "affinity" }}
      {{- if $value }}
      {{ $key }}: {{- toYaml $value | nindent 8 }}
      {{- end }}
      {{- end }}
      {{- if not .Values.affinity }}
      affinity:
        podAntiAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              podAffinityTerm:
                topologyKey: kubernetes.io/hostname
                labelSelector:
                  matchLabels: {{- include "gregor.labels" . | nindent 20 }}
      {{- end }}
      containers:
        - name: gregor
          image: {{ include "gregor.image" . }}
          imagePullPolicy: {{ .Values.image.pullPolicy }}
          command:
            - sh
            - -c
            - |
              export KAFKA_NODE_ID=${POD_NAME##*-} KAFKA_PROCESS_ROLES=broker
              export KAFKA_CONTROLLER_QUORUM_VOTERS={{ include "gregor.voters" . }}
              export KAFKA_LISTENERS=${KAFKA_LISTENERS:-BROKER://:9092}
              export KAFKA_ADVERTISED_LISTENERS=${KAFKA_ADVERTISED_LISTENERS:-BROKER://$POD_HOST:9092}
              if [ "$KAFKA_NODE_ID" -lt {{ .Values.controllers }} ]; then
                KAFKA_PROCESS_ROLES=broker,controller
                KAFKA_LISTENERS=$KAFKA_LISTENERS,CONTROLLER://:9093
                KAFKA_ADVERTISED_LISTENERS=$KAFKA_ADVERTISED_LISTENERS,CONTROLLER://$POD_HOST:9093
              fi
              export CLUSTER_ID=${CLUSTER_ID:-auto}
              exec gregor container
          env:
            - name: POD_NAME
              valueFrom: {fieldRef: {fieldPath: metadata.name}}
            - name: POD_NAMESPACE
              valueFrom: {fieldRef: {fieldPath: metadata.namespace}}
            - name: POD_HOST
              value: $(POD_NAME).{{ include "gregor.name" . }}-nodes.$(POD_NAMESPACE).svc.{{ .Values.clusterDomain }}
            {{- with .Values.env }}
            {{- toYaml . | nindent 12 }}
            {{- end }}
          ports:
            - {name: kafka, containerPort: 9092}
            - {name: controller, containerPort: 9093}
            - {name: web, containerPort: 8092}
            {{- if include "gregor.registryScheme" . }}
            - {name: registry, containerPort: 8081}
            {{- end }}
          # This also answers during a long recovery, so there is no startup probe.
          livenessProbe:
            httpGet: {path: /health, port: 8092}
            timeoutSeconds: 5
            failureThreshold: 6
          # A pod is ready when its replicas have caught up. Updates and evictions wait for that.
          readinessProbe:
            httpGet: {path: /ready, port: 8092}
            periodSeconds: 5
            timeoutSeconds: 5
          # Another node may be behind though it is ready. Wait for it, unless this one does not serve anyway.
          lifecycle:
            preStop:
              exec:
                command:
                  - sh
                  - -c
                  - |
                    ask() { wget -q --spider -T 5 "http://localhost:8092/$1"; }
                    now() { IFS=. read -r seconds _ </proc/uptime; }
                    now; end=$((seconds + {{ .Values.waitForSyncSeconds }}))
                    while [ "$seconds" -lt "$end" ] && ask ready && ! ask 'ready?restart'; do sleep 1; now; done
          securityContext:
            readOnlyRootFilesystem: true
            allowPrivilegeEscalation: false
            capabilities: {drop: [ALL]}
          resources: {{- toYaml .Values.resources | nindent 12 }}
          volumeMounts:
            - {name: data, mountPath: /var/lib/kafka/data}
            - {name: config, mountPath: /mnt/shared/config, readOnly: true}
            {{- if .Values.secretName }}
            - {name: secrets, mountPath: /etc/kafka/secrets, readOnly: true}
            {{- end }}
      volumes:
        - name: config
          configMap:
            name: {{ include "gregor.name" . }}
        {{- with .Values.secretName }}
        - name: secrets
          secret:
            secretName: {{ quote . }}
        {{- end }}
  volumeClaimTemplates:
    - metadata:
        name: data
        # Kubernetes refuses a change here. Another set of voters could lose metadata.
        annotations:
          gregor/controllers: {{ quote .Values.controllers }}
      spec:
        accessModes: [ReadWriteOnce]
        {{- with .Values.storage.className }}
        storageClassName: {{ quote . }}
        {{- end }}
        resources:
          requests:
            storage: {{ quote .Values.storage.size }}
