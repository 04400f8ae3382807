{{- include "gate.validate" . -}}
# The configuration of the nodes.
apiVersion: v1
kind: ConfigMap
metadata: {{- include "gate.metadata" (list . "") | nindent 2 }}
data:
  # The id of each pod's node, in the order of the pods. An id is never used twice.
  node-ids: {{ include "gate.nodeIds" . | quote }}
  {{- with (.Values.peers).addresses }}
  peer-addresses: |
    {{- range $id, $address := . }}
    {{ $id }} {{ $address }}
    {{- end }}
  {{- end }}
  {{- with (.Values.peers).joinEndpoint }}
  join-endpoint: {{ quote . }}
  {{- end }}
  {{- range $option, $value := .Values.restore }}
  restore-{{ $option }}: {{ toRawJson $value }}
  {{- end }}
  {{- include "gate.files" . | nindent 2 }}
