{{- $selector := include "gate.selector" . -}}
{{- $checksum := dict "checksum/config" (include "gate.files" . | sha256sum) -}}
# Each replica needs an id in node-ids of the ConfigMap. Before you lower `replicas`, remove the
# nodes with `qgate cluster remove`.
apiVersion: apps/v1
kind: StatefulSet
metadata: {{- include "gate.metadata" (list . "") | nindent 2 }}
spec:
  replicas: {{ int .Values.replicas }}
  serviceName: {{ .Release.Name }}-peers
  # No node is ready without a majority. If the pods restarted in order, the first would wait forever.
  podManagementPolicy: Parallel
  updateStrategy: {type: RollingUpdate}
  minReadySeconds: 10
  selector:
    matchLabels: {{ $selector }}
  template:
    metadata:
      labels: {{- merge (fromYaml $selector) .Values.podLabels | toYaml | nindent 8 }}
      annotations: {{- merge $checksum .Values.podAnnotations | toYaml | nindent 8 }}
    spec:
      # The sum of preStop (5 s), executor_drain_seconds, and 30 s for the rest of a shutdown.
      terminationGracePeriodSeconds: {{ add 35 (dig "executor_drain_seconds" 130 .Values.config) }}
      automountServiceAccountToken: {{ .Values.serviceAccount.automountToken }}
      {{- include "gate.pod" . | nindent 6 }}
      affinity:
        podAntiAffinity:
          {{- if eq .Values.antiAffinity "required" }}
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: kubernetes.io/hostname
              labelSelector:
                matchLabels: {{ $selector }}
          {{- else }}
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              podAffinityTerm:
                topologyKey: kubernetes.io/hostname
                labelSelector:
                  matchLabels: {{ $selector }}
          {{- end }}
      topologySpreadConstraints:
        - topologyKey: topology.kubernetes.io/zone
          maxSkew: 1
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels: {{ $selector }}
      {{- if eq .Values.bootstrap "automatic" }}
      initContainers:
        - name: prepare
          {{- include "gate.container" . | nindent 10 }}
          command: [/bin/sh, /etc/quorum-gate/config/prepare.sh]
          env: {{- include "gate.env" . | nindent 12 }}
          resources: {{- toYaml .Values.resources | nindent 12 }}
          volumeMounts:
            {{- include "gate.mounts" . | nindent 12 }}
            - {name: admin, mountPath: /etc/quorum-gate/admin, readOnly: true}
      {{- end }}
      containers:
        - name: qgate
          {{- include "gate.container" . | nindent 10 }}
          command: [/bin/sh, /etc/quorum-gate/config/start.sh]
          env:
            {{- include "gate.env" . | nindent 12 }}
            {{- with .Values.env }}
            {{- toYaml . | nindent 12 }}
            {{- end }}
          {{- with .Values.envFrom }}
          envFrom: {{- toYaml . | nindent 12 }}
          {{- end }}
          ports:
            - {name: https, containerPort: 4000}
            - {name: grpc, containerPort: 4001}
            - {name: peer, containerPort: 4002}
            - {name: metrics, containerPort: 4003}
          # A node that was killed replays the end of its log, and waits up to 30 s for a leader.
          startupProbe:
            httpGet: {path: /livez, port: https, scheme: HTTPS}
            periodSeconds: 2
            timeoutSeconds: 2
            {{- /* A restore may take up to a day. */}}
            failureThreshold: {{ empty .Values.restore | ternary 300 43200 }}
          # This is not /readyz, because a restart does not help a node that has no majority.
          livenessProbe:
            httpGet: {path: /livez, port: https, scheme: HTTPS}
            periodSeconds: 10
            timeoutSeconds: 8
            failureThreshold: 6
          readinessProbe:
            httpGet: {path: /readyz, port: https, scheme: HTTPS}
            periodSeconds: 5
            timeoutSeconds: 4
            failureThreshold: 3
          # The node keeps serving until the Service has stopped sending it new connections.
          lifecycle:
            preStop: {exec: {command: [sleep, "5"]}}
          resources: {{- toYaml .Values.resources | nindent 12 }}
          volumeMounts:
            {{- include "gate.mounts" . | nindent 12 }}
            - {name: nodes, mountPath: /etc/quorum-gate/nodes, readOnly: true}
            {{- if .Values.certManager.nodes.enabled }}
            - {name: peer, mountPath: /etc/quorum-gate/peer, readOnly: true}
            {{- end }}
            {{- if .Values.secrets }}
            - {name: secrets, mountPath: /etc/quorum-gate/secrets, readOnly: true}
            {{- end }}
            {{- with .Values.extraVolumeMounts }}
            {{- toYaml . | nindent 12 }}
            {{- end }}
      volumes: {{- include "gate.volumes" . | nindent 8 }}
  volumeClaimTemplates:
    - metadata: {name: data}
      spec:
        accessModes: [ReadWriteOnce]
        {{- with .Values.storage.className }}
        storageClassName: {{ quote . }}
        {{- end }}
        resources:
          requests: {storage: {{ .Values.storage.size }}}
