{{- if .Values.networkPolicy.enabled -}}
# Callers need an API key, so they may connect from anywhere. The metrics need no key.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata: {{- include "gate.metadata" (list . "") | nindent 2 }}
spec:
  podSelector:
    matchLabels: {{ include "gate.selector" . }}
  policyTypes: [Ingress]
  ingress:
    - ports: [{port: https}, {port: grpc}]
    - ports: [{port: peer}]
      from:
        - podSelector:
            matchLabels: {{ include "gate.selector" . }}
        {{- range (.Values.peers).allowFrom }}
        - ipBlock: {cidr: {{ quote . }}}
        {{- end }}
    # This is the namespace of your Prometheus.
    - ports: [{port: metrics}]
      from:
        - namespaceSelector:
            matchLabels: {kubernetes.io/metadata.name: {{ quote .Values.networkPolicy.metricsNamespace }}}
{{- end }}
