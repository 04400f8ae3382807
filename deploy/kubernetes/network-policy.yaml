# Callers need a key, so they may come from anywhere. Metrics need none.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: quorum-gate
  labels: {app.kubernetes.io/name: quorum-gate}
spec:
  podSelector:
    matchLabels: {app.kubernetes.io/name: quorum-gate}
  policyTypes: [Ingress]
  ingress:
    - ports: [{port: https}, {port: grpc}]
    - ports: [{port: peer}]
      from:
        - podSelector:
            matchLabels: {app.kubernetes.io/name: quorum-gate}
    # Name the namespace of your Prometheus here.
    - ports: [{port: metrics}]
      from:
        - namespaceSelector:
            matchLabels: {kubernetes.io/metadata.name: monitoring}
