{{/*
A hook that runs a script as a client of the gate. It takes a mapping with `root`, `name`, `events`,
`weight` and `script`, and optionally `env` and `subfolders`, whose ConfigMaps it mounts.
*/}}
{{- define "gate.job" -}}
{{- $root := .root -}}
{{- $isBefore := hasPrefix "pre-" .events -}}
apiVersion: batch/v1
kind: Job
metadata:
  {{- include "gate.metadata" (list $root (print "-" .name)) | nindent 2 }}
  annotations:
    helm.sh/hook: {{ .events }}
    helm.sh/hook-weight: {{ quote .weight }}
    # A Job that failed stays until the next attempt, so that you can read its log.
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
spec:
  activeDeadlineSeconds: 900
  backoffLimit: 4
  # Exit codes 1 and 2 mean a refusal, which a retry would not change.
  podFailurePolicy:
    rules:
      - action: FailJob
        onExitCodes: {operator: In, values: [1, 2]}
        # The schema of Kubernetes 1.28 requires this key.
        onPodConditions: []
  template:
    metadata:
      # The Services and the disruption budget must not select this pod.
      labels:
        {{- $labels := dict "app.kubernetes.io/name" (print $root.Release.Name "-hook") }}
        {{- merge $labels $root.Values.podLabels | toYaml | nindent 8 }}
    spec:
      restartPolicy: Never
      automountServiceAccountToken: false
      {{- include "gate.pod" $root | nindent 6 }}
      containers:
        - name: {{ .name }}
          {{- include "gate.container" $root | nindent 10 }}
          command: [/bin/sh, -ec, {{ toRawJson .script }}]
          env:
            {{- include "gate.env" $root | nindent 12 }}
            {{- with .env }}
            {{- toYaml . | nindent 12 }}
            {{- end }}
          resources:
            requests: {cpu: 50m, memory: 64Mi}
            limits: {memory: 256Mi}
          volumeMounts:
            - {name: tls, mountPath: /etc/quorum-gate/tls, readOnly: true}
            - {name: admin, mountPath: /etc/quorum-gate/admin, readOnly: true}
            {{- range .subfolders }}
            - {name: {{ . }}, mountPath: /etc/quorum-gate/folder/{{ . }}, readOnly: true}
            {{- end }}
      volumes:
        {{- /* Argo CD also runs pre-upgrade hooks on the first sync, before cert-manager has run. */}}
        - name: tls
          secret:
            secretName: {{ include "gate.secretName" (list $root "tls") }}
            items: [{key: ca.crt, path: ca.crt}]
            optional: {{ $isBefore }}
        - name: admin
          secret:
            secretName: {{ include "gate.secretName" (list $root "admin") }}
            defaultMode: 288
            optional: {{ $isBefore }}
        {{- range .subfolders }}
        {{- $values := index $root.Values . }}
        - name: {{ . }}
          configMap:
            name: {{ $values.configMapName | default (print $root.Release.Name "-" .) | quote }}
            {{- with $values.files }}
            items:
              {{- range $name, $_ := . }}
              - {key: {{ include "gate.fileKey" $name | quote }}, path: {{ print $name ".yaml" | quote }}}
              {{- end }}
            {{- end }}
        {{- end }}
{{- end }}
