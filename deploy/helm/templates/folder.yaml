{{- range $subfolder := include "gate.subfolders" . | fromJsonArray }}
{{- with (index $.Values $subfolder).files }}
---
apiVersion: v1
kind: ConfigMap
metadata: {{- include "gate.metadata" (list $ (print "-" $subfolder)) | nindent 2 }}
data:
  {{- range $name, $text := . }}
  {{ include "gate.fileKey" $name | quote }}: {{ quote $text }}
  {{- end }}
{{- end }}
{{- end }}
