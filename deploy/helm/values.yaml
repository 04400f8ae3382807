# The values of the chart, with their defaults. docs/guides/operate/kubernetes.md is the guide.
# RELEASE stands for the name of the Helm release, after which all objects are named.

image:
  # Push the image of `make package` to your registry, and name it here.
  repository: registry.example/quorum-gate
  # The default is the chart's version.
  tag: ""
  # A digest such as sha256:… takes the place of the tag.
  digest: ""
  pullPolicy: IfNotPresent
  # The names of Secrets with credentials for the registry.
  pullSecrets: []

# The number of nodes: 3 or 5, or 1 for a trial. With `peers.addresses`, it can also be 2.
replicas: 3

# The id of each pod's node, in the order of the pods. The default is 1, 2, 3 and so on. Node 1
# creates the cluster. An id is never used twice, so a pod that lost its volume needs a new one.
nodeIds: []

# The region of this release's nodes, and their priority for leadership. The highest one leads.
region: ""
priority: 0

# For a gate that spans several Kubernetes clusters, with one release in each.
peers:
  # The host:port of every node of all releases, by node id. A node reads them when it starts.
  addresses: {}
  # The URL of another release, from which new nodes request their join tokens.
  joinEndpoint: ""
  # The networks from which the network policy admits other nodes, such as 10.8.0.0/16.
  allowFrom: []
  # A Service RELEASE-peer-<ordinal> for port 4002 of each pod.
  service:
    enabled: false
    type: LoadBalancer
    annotations: {}

# Makes the first pod restore a continuous backup instead of creating an empty cluster. The keys are
# options of `qgate cluster restore`: from, by and reason, and optionally at and cluster.
restore: {}

# With `automatic`, new nodes request their own join tokens, and hooks run on each install and
# upgrade. With `manual`, you provide a token in the Secret RELEASE-join, and the chart needs no
# admin key and cannot apply policies.
bootstrap: automatic

# The volume of each node. Kubernetes does not let an upgrade change these two values.
storage:
  # Together with the default memory, this is enough for 50 million intents.
  size: 100Gi
  # The default is the default storage class of your Kubernetes cluster.
  className: ""

# The Secrets that the pods read. The chart never creates or changes them.
secretNames:
  # Contains data.key. Without `certManager.nodes`, it also contains ca.pem, and node-<id>.pem and
  # node-<id>.key for every node. The default is RELEASE-nodes.
  nodes: ""
  # Contains tls.crt, tls.key and ca.crt for callers. With `certManager.callers`, cert-manager
  # writes it. The default is RELEASE-tls.
  tls: ""
  # Contains admin.key, the API key of an admin. The default is RELEASE-admin.
  admin: ""

# Certificates from cert-manager. An `issuerRef` has a `name`, and optionally a `kind` and a
# `group`. Without one, the chart sets up a private CA for this release.
certManager:
  callers:
    enabled: false
    issuerRef: {}
    # Names in addition to those of the Services, such as gate.example.
    dnsNames: []
  nodes:
    enabled: false
    issuerRef: {}
    # The id of the cluster, from `openssl rand -hex 16`. It can never change.
    clusterId: ""

# The policies to apply after each install, upgrade and rollback, in the admin key's namespace.
# If you set neither value, the active policies stay as they are.
policies:
  # The text of each policy file, by its name without the extension.
  files: {}
  # Alternatively, the name of your own ConfigMap of policy files.
  configMapName: ""

# The other subfolders of `qgate apply`, in the same form as `policies`. If you set any of them,
# they are checked and applied together with the policies (docs/reference/folder.md).
groups: {files: {}, configMapName: ""}
destinations: {files: {}, configMapName: ""}
channels: {files: {}, configMapName: ""}
sinks: {files: {}, configMapName: ""}

# Whether to delete what has no file. Without it, an upgrade fails if it would remove a policy.
prune: false

# Whether policies may forget dedup windows or budgets, or shorten retention. Set it for one upgrade.
allowForgetting: false

# The secrets that destinations, channels and sinks refer to as ${secret:NAME}. For example:
#   crm_key: {secretName: crm, key: token, hosts: ["*.crm.example"], namespaces: [default]}
secrets: {}

# Settings of every node, as in docs/reference/configuration.md. The chart sets the node's id,
# its paths, its listeners and how it joins the cluster.
config:
  cluster: {profile: lan}
  log: {format: json}

# Additions to the container of a node, in the form that a pod's specification uses.
env: []
envFrom: []
extraVolumes: []
extraVolumeMounts: []

# There is no CPU limit, because a throttled leader misses its heartbeats.
resources:
  requests: {cpu: "1", memory: 2Gi}
  limits: {memory: 2Gi}

podSecurityContext:
  runAsNonRoot: true
  runAsUser: 10001
  runAsGroup: 10001
  fsGroup: 10001
  fsGroupChangePolicy: OnRootMismatch
  seccompProfile: {type: RuntimeDefault}

serviceAccount:
  # An existing service account for the nodes. It needs no Kubernetes role.
  name: ""
  # Set this to accept workload tokens of this Kubernetes cluster
  # (docs/reference/sign-in.md).
  automountToken: false

# With `required`, each node needs a machine of its own. Use `preferred` only for a trial.
antiAffinity: required
nodeSelector: {}
tolerations: []
priorityClassName: ""
podLabels: {}
podAnnotations: {}

# The Service for callers.
service:
  type: ClusterIP
  annotations: {}

networkPolicy:
  enabled: true
  # The namespace of your Prometheus. Pods of other namespaces cannot read the metrics.
  metricsNamespace: monitoring

# Objects for the Prometheus operator. Give them the `labels` that your Prometheus selects.
monitoring:
  serviceMonitor:
    enabled: false
    labels: {}
    interval: 15s
    # The value of the `cluster` label. The default is NAMESPACE/RELEASE.
    cluster: ""
  # The rules cover every cluster that a Prometheus scrapes, so enable them in only one release.
  alerts:
    enabled: false
    labels: {}
