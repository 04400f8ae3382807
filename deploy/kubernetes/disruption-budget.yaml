# Drains of machines leave a majority.
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: quorum-gate
  labels: {app.kubernetes.io/name: quorum-gate}
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {app.kubernetes.io/name: quorum-gate}
