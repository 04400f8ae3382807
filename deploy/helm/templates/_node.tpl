{{/* The files that configure and start a node. A change to them restarts the pods. */}}
{{- define "gate.files" -}}
{{- $automatic := eq .Values.bootstrap "automatic" -}}
# start.sh fills in the names between @ signs, and appends settings.yaml.
node.yaml: |
  node: {id: @ID@, region: {{ .Values.region | default "" | quote }}, priority: {{ int64 .Values.priority }}}
  data_dir: /var/lib/quorum-gate/data
  backup_dir: /var/lib/quorum-gate/backups
  admin_key_file: {{ ternary "/run" "/var/lib" $automatic }}/quorum-gate/admin.key
  data_key_file: /etc/quorum-gate/nodes/data.key
  http:
    listen: "0.0.0.0:4000"
    advertise: "@HOST@:4000"
    tls: {certificate: /etc/quorum-gate/tls/tls.crt, key: /etc/quorum-gate/tls/tls.key}
  grpc:
    listen: "0.0.0.0:4001"
    tls: {certificate: /etc/quorum-gate/tls/tls.crt, key: /etc/quorum-gate/tls/tls.key}
  metrics: {listen: "0.0.0.0:4003", plaintext: true}
  peer:
    listen: "0.0.0.0:4002"
    advertise: "@PEER@"
    tls:
      {{- if .Values.certManager.nodes.enabled }}
      ca: /etc/quorum-gate/peer/@ORDINAL@-ca.crt
      certificate: /etc/quorum-gate/peer/@ORDINAL@-tls.crt
      key: /etc/quorum-gate/peer/@ORDINAL@-tls.key
      {{- else }}
      ca: /etc/quorum-gate/nodes/ca.pem
      certificate: /etc/quorum-gate/nodes/node-@ID@.pem
      key: /etc/quorum-gate/nodes/node-@ID@.key
      {{- end }}
  cluster:
    {{- range $key, $value := .Values.config.cluster }}
    {{ $key }}: {{ toJson $value }}
    {{- end }}
    @BEGIN@
settings.yaml: | {{- include "gate.settings" . | trim | nindent 2 }}
{{- range list "identity.sh" "prepare.sh" "start.sh" }}
{{- if or $automatic (ne . "prepare.sh") }}
{{ . }}: | {{- $.Files.Get (print "files/" .) | trim | nindent 2 }}
{{- end }}
{{- end }}
{{- end }}

{{/* The volumes that both containers of a node mount. */}}
{{- define "gate.mounts" -}}
- {name: data, mountPath: /var/lib/quorum-gate}
- {name: run, mountPath: /run/quorum-gate}
- {name: config, mountPath: /etc/quorum-gate/config, readOnly: true}
- {name: tls, mountPath: /etc/quorum-gate/tls, readOnly: true}
- {name: join, mountPath: /etc/quorum-gate/join, readOnly: true}
- {name: created, mountPath: /etc/quorum-gate/created, readOnly: true}
{{- end }}

{{- define "gate.volumes" -}}
{{- $name := .Release.Name -}}
- {name: run, emptyDir: {medium: Memory, sizeLimit: 1Mi}}
- {name: config, configMap: {name: {{ quote $name }}}}
- {name: created, configMap: {name: {{ $name }}-created, optional: true}}
# All pods mount the same Secrets. Mode 288 is 0440.
- {name: nodes, secret: {secretName: {{ include "gate.secretName" (list . "nodes") }}, defaultMode: 288}}
- {name: tls, secret: {secretName: {{ include "gate.secretName" (list . "tls") }}, defaultMode: 288}}
- {name: join, secret: {secretName: {{ $name }}-join, defaultMode: 288, optional: true}}
{{- if eq .Values.bootstrap "automatic" }}
- {name: admin, secret: {secretName: {{ include "gate.secretName" (list . "admin") }}, defaultMode: 288, optional: true}}
{{- end }}
{{- if .Values.certManager.nodes.enabled }}
# The sources cover the largest cluster, so that scaling does not restart the running nodes.
- name: peer
  projected:
    defaultMode: 288
    sources:
      {{- range $ordinal := until 5 }}
      - secret:
          name: {{ $name }}-peer-{{ $ordinal }}
          optional: true
          items:
            {{- range list "ca.crt" "tls.crt" "tls.key" }}
            - {key: {{ . }}, path: {{ $ordinal }}-{{ . }}}
            {{- end }}
      {{- end }}
{{- end }}
{{- with .Values.secrets }}
- name: secrets
  projected:
    defaultMode: 288
    sources:
      {{- range $path, $secret := . }}
      - secret:
          name: {{ quote $secret.secretName }}
          items: [{key: {{ quote $secret.key }}, path: {{ quote $path }}}]
      {{- end }}
{{- end }}
{{- with .Values.extraVolumes }}
{{ toYaml . }}
{{- end }}
{{- end }}
