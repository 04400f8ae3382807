# Callers reach any node that is ready.
apiVersion: v1
kind: Service
metadata:
  {{- include "gate.metadata" (list . "") | nindent 2 }}
  {{- with .Values.service.annotations }}
  annotations: {{- toYaml . | nindent 4 }}
  {{- end }}
spec:
  type: {{ .Values.service.type }}
  selector: {{ include "gate.selector" . }}
  ports:
    - {name: https, port: 4000, targetPort: https}
    - {name: grpc, port: 4001, targetPort: grpc}
---
# Each node has a name before it is ready, because nodes become ready by reaching each other.
apiVersion: v1
kind: Service
metadata: {{- include "gate.metadata" (list . "-peers") | nindent 2 }}
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {{ include "gate.selector" . }}
  ports:
    - {name: peer, port: 4002, targetPort: peer}
    - {name: metrics, port: 4003, targetPort: metrics}
{{- if ((.Values.peers).service).enabled }}
{{- range $ordinal := until (int .Values.replicas) }}
---
# Nodes in other Kubernetes clusters reach one pod through this Service.
apiVersion: v1
kind: Service
metadata:
  {{- include "gate.metadata" (list $ (printf "-peer-%d" $ordinal)) | nindent 2 }}
  {{- with $.Values.peers.service.annotations }}
  annotations: {{- toYaml . | nindent 4 }}
  {{- end }}
spec:
  type: {{ $.Values.peers.service.type }}
  publishNotReadyAddresses: true
  selector: {statefulset.kubernetes.io/pod-name: {{ $.Release.Name }}-{{ $ordinal }}}
  ports:
    - {name: peer, port: 4002, targetPort: peer}
{{- end }}
{{- end }}
