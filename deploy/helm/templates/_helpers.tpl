{{/*
The label and selector of the nodes. A StatefulSet's selector cannot change, so it has only the
label that deploy/kubernetes has always had. The release's name keeps two clusters apart.
*/}}
{{- define "gate.selector" -}}
{app.kubernetes.io/name: {{ quote .Release.Name }}}
{{- end }}

{{/* The metadata of an object, from the root context, a suffix of its name and further labels. */}}
{{- define "gate.metadata" -}}
{{- $name := (first .).Release.Name -}}
{{- $labels := dict "app.kubernetes.io/name" $name -}}
{{- range slice . 2 }}{{ $labels = merge $labels . }}{{ end -}}
name: {{ print $name (index . 1) | quote }}
labels: {{- toYaml $labels | nindent 2 }}
{{- end }}

{{- define "gate.nodeIds" -}}
{{- $ids := list -}}
{{- range .Values.nodeIds | default (untilStep 1 (int (add1 .Values.replicas)) 1) -}}
{{- $ids = append $ids (int64 .) -}}
{{- end -}}
{{ join " " $ids }}
{{- end }}

{{/* The name of one of `secretNames`, from the root context and its key. */}}
{{- define "gate.secretName" -}}
{{- $root := first . -}}
{{ get $root.Values.secretNames (last .) | default (print $root.Release.Name "-" (last .)) | quote }}
{{- end }}

{{/* What all containers have in common. */}}
{{- define "gate.container" -}}
{{- with .Values.image -}}
{{- $version := print ":" (.tag | default $.Chart.AppVersion) -}}
{{- if .digest }}{{ $version = print "@" .digest }}{{ end -}}
image: {{ print .repository $version | quote }}
imagePullPolicy: {{ .pullPolicy }}
{{- end }}
securityContext:
  allowPrivilegeEscalation: false
  readOnlyRootFilesystem: true
  capabilities: {drop: [ALL]}
{{- end }}

{{/* The variables of the scripts, and of `qgate` as a client. */}}
{{- define "gate.env" -}}
- {name: POD_NAME, valueFrom: {fieldRef: {fieldPath: metadata.name}}}
- {name: POD_NAMESPACE, valueFrom: {fieldRef: {fieldPath: metadata.namespace}}}
- {name: QGATE_ENDPOINT, value: "https://{{ .Release.Name }}.$(POD_NAMESPACE).svc:4000"}
- {name: QGATE_CA_FILE, value: /etc/quorum-gate/tls/ca.crt}
{{- end }}

{{/* What all pods have in common. */}}
{{- define "gate.pod" -}}
enableServiceLinks: false
securityContext: {{- toYaml .Values.podSecurityContext | nindent 2 }}
{{- with .Values.image.pullSecrets }}
imagePullSecrets:
  {{- range . }}
  - name: {{ quote . }}
  {{- end }}
{{- end }}
{{- with .Values.serviceAccount.name }}
serviceAccountName: {{ quote . }}
{{- end }}
{{- range $key := list "nodeSelector" "tolerations" "priorityClassName" }}
{{- with get $.Values $key }}
{{ toYaml (dict $key .) }}
{{- end }}
{{- end }}
{{- end }}

{{/* The node's settings that come from `config` and `secrets`. They are never treated as templates. */}}
{{- define "gate.settings" -}}
{{- $settings := omit (deepCopy .Values.config) "cluster" -}}
{{- $secrets := $settings.secrets | default dict -}}
{{- range $name, $secret := .Values.secrets -}}
{{- if hasKey $secrets $name -}}
{{- fail (printf "the secret %s is in both secrets and config.secrets: remove one of them" $name) -}}
{{- end -}}
{{- $source := dict "file" (print "/etc/quorum-gate/secrets/" $name) -}}
{{- $_ := set $secrets $name (merge $source (omit $secret "secretName" "key")) -}}
{{- $_ := set $settings "secrets" $secrets -}}
{{- end -}}
{{- range $key, $value := $settings -}}
{{ $key }}: {{ toRawJson $value }}
{{ end -}}
{{- end }}

{{/* The checks that the schema of the values cannot express. */}}
{{- define "gate.validate" -}}
{{- if not (regexMatch "^[a-z][-a-z0-9]{0,39}$" .Release.Name) -}}
{{- fail "the release name must start with a letter, and have at most 40 letters, digits and hyphens" -}}
{{- end -}}
{{- if and .Values.nodeIds (ne (len .Values.nodeIds) (int .Values.replicas)) -}}
{{- fail "nodeIds must have one id for each of the replicas" -}}
{{- end -}}
{{- if and .Values.certManager.nodes.enabled (not .Values.certManager.nodes.clusterId) -}}
{{- fail "certManager.nodes.clusterId is required: for a new cluster, use `openssl rand -hex 16`" -}}
{{- end -}}
{{- $ids := include "gate.nodeIds" . | splitList " " -}}
{{- if (.Values.peers).addresses -}}
{{- range $ids -}}
{{- if not (hasKey $.Values.peers.addresses .) -}}
{{- fail (printf "peers.addresses must list every node, but lacks node %s" .) -}}
{{- end -}}
{{- end -}}
{{- end -}}
{{- if gt (len (default dict (.Values.peers).addresses)) (len $ids) -}}
{{- range $kind, $certificates := .Values.certManager -}}
{{- if and $certificates.enabled (not $certificates.issuerRef) -}}
{{- fail (printf "all releases of a gate need the same CA: set certManager.%s.issuerRef" $kind) -}}
{{- end -}}
{{- end -}}
{{- if not (or (has "1" $ids) .Values.restore (.Values.peers).joinEndpoint (eq .Values.bootstrap "manual")) -}}
{{- fail "set peers.joinEndpoint to the URL of another release, so that these nodes can join it" -}}
{{- end -}}
{{- else if eq (len $ids) 2 -}}
{{- fail "replicas can be 2 only if peers.addresses lists further nodes" -}}
{{- end -}}
{{- if and .Values.restore (has "1" $ids) -}}
{{- fail "a restored cluster needs nodeIds that were never used, such as [4, 5, 6]" -}}
{{- end -}}
{{- $subfolders := include "gate.subfolders" . | fromJsonArray -}}
{{- range $subfolders -}}
{{- if and (index $.Values .).files (index $.Values .).configMapName -}}
{{- fail (printf "set either %s.files or %s.configMapName, not both" . .) -}}
{{- end -}}
{{- if ne $.Values.bootstrap "automatic" -}}
{{- fail (printf "%s need the admin key: set bootstrap to automatic" .) -}}
{{- end -}}
{{- if not (has "policies" $subfolders) -}}
{{- fail (printf "%s are applied with the policies: set policies.files or policies.configMapName" .) -}}
{{- end -}}
{{- end -}}
{{- end }}

{{/*
The subfolders of `qgate apply` for which the values name files, as a JSON list. An upgrade with
--reuse-values from an older chart has no values for some of them.
*/}}
{{- define "gate.subfolders" -}}
{{- $named := list -}}
{{- range list "policies" "groups" "destinations" "channels" "sinks" -}}
{{- $values := index $.Values . | default dict -}}
{{- if or $values.files $values.configMapName -}}
{{- $named = append $named . -}}
{{- end -}}
{{- end -}}
{{- toJson $named -}}
{{- end }}

{{/* The key of a file in its ConfigMap, which cannot contain the * of a destination's name. */}}
{{- define "gate.fileKey" -}}
{{- if contains "*" . -}}
{{- printf "%s-%s.yaml" (replace "*" "_" .) (sha256sum . | trunc 8) -}}
{{- else -}}
{{- print . ".yaml" -}}
{{- end -}}
{{- end }}
