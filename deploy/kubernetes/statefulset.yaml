# Generated from deploy/helm by scripts/kubernetes/render-manifests.
# Each replica needs an id in node-ids of the ConfigMap. Before you lower `replicas`, remove the
# nodes with `qgate cluster remove`.
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: "quorum-gate"
  labels:
    app.kubernetes.io/name: quorum-gate
spec:
  replicas: 3
  serviceName: quorum-gate-peers
  # No node is ready without a majority. If the pods restarted in order, the first would wait forever.
  podManagementPolicy: Parallel
  updateStrategy: {type: RollingUpdate}
  minReadySeconds: 10
  selector:
    matchLabels: {app.kubernetes.io/name: "quorum-gate"}
  template:
    metadata:
      labels:
        app.kubernetes.io/name: quorum-gate
      annotations:
        checksum/config: 278526b1e3b060241321fa8b2a5ab0ae5515470075df0a752a67ba8d2ed11896
    spec:
      # The sum of preStop (5 s), executor_drain_seconds, and 30 s for the rest of a shutdown.
      terminationGracePeriodSeconds: 165
      automountServiceAccountToken: false
      enableServiceLinks: false
      securityContext:
        fsGroup: 10001
        fsGroupChangePolicy: OnRootMismatch
        runAsGroup: 10001
        runAsNonRoot: true
        runAsUser: 10001
        seccompProfile:
          type: RuntimeDefault
      affinity:
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: kubernetes.io/hostname
              labelSelector:
                matchLabels: {app.kubernetes.io/name: "quorum-gate"}
      topologySpreadConstraints:
        - topologyKey: topology.kubernetes.io/zone
          maxSkew: 1
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels: {app.kubernetes.io/name: "quorum-gate"}
      containers:
        - name: qgate
          image: "registry.example/quorum-gate:0.4.0"
          imagePullPolicy: IfNotPresent
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          command: [/bin/sh, /etc/quorum-gate/config/start.sh]
          env:
            - {name: POD_NAME, valueFrom: {fieldRef: {fieldPath: metadata.name}}}
            - {name: POD_NAMESPACE, valueFrom: {fieldRef: {fieldPath: metadata.namespace}}}
            - {name: QGATE_ENDPOINT, value: "https://quorum-gate.$(POD_NAMESPACE).svc:4000"}
            - {name: QGATE_CA_FILE, value: /etc/quorum-gate/tls/ca.crt}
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
            failureThreshold: 300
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
          resources:
            limits:
              memory: 2Gi
            requests:
              cpu: "1"
              memory: 2Gi
          volumeMounts:
            - {name: data, mountPath: /var/lib/quorum-gate}
            - {name: run, mountPath: /run/quorum-gate}
            - {name: config, mountPath: /etc/quorum-gate/config, readOnly: true}
            - {name: tls, mountPath: /etc/quorum-gate/tls, readOnly: true}
            - {name: join, mountPath: /etc/quorum-gate/join, readOnly: true}
            - {name: created, mountPath: /etc/quorum-gate/created, readOnly: true}
            - {name: nodes, mountPath: /etc/quorum-gate/nodes, readOnly: true}
      volumes:
        - {name: run, emptyDir: {medium: Memory, sizeLimit: 1Mi}}
        - {name: config, configMap: {name: "quorum-gate"}}
        - {name: created, configMap: {name: quorum-gate-created, optional: true}}
        # All pods mount the same Secrets. Mode 288 is 0440.
        - {name: nodes, secret: {secretName: "quorum-gate-nodes", defaultMode: 288}}
        - {name: tls, secret: {secretName: "quorum-gate-tls", defaultMode: 288}}
        - {name: join, secret: {secretName: quorum-gate-join, defaultMode: 288, optional: true}}
  volumeClaimTemplates:
    - metadata: {name: data}
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests: {storage: 100Gi}
