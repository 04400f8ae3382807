{{- if eq .Values.bootstrap "automatic" -}}
{{- $after := "post-install,post-upgrade,post-rollback" -}}
{{- $wait := "qgate health --ready --wait 10m" -}}
{{- $clusterId := ternary .Values.certManager.nodes.clusterId "" .Values.certManager.nodes.enabled -}}
{{- $env := list
    (dict "name" "REPLICAS" "value" (max .Values.replicas (len (default dict (.Values.peers).addresses)) | toString))
    (dict "name" "CLUSTER_ID" "value" $clusterId) -}}
{{- /* It does not guard rollbacks, because a refused rollback leaves the release pending. */ -}}
{{ include "gate.job" (dict "root" . "name" "check" "events" "pre-upgrade" "weight" 0
    "script" (.Files.Get "files/check.sh") "env" $env) }}
---
{{ include "gate.job" (dict "root" . "name" "ready" "events" $after "weight" 0 "script" $wait) }}
---
# Node 1 creates no cluster while this marker exists. As a hook, the marker is created only after
# the cluster has become ready, and it outlives `helm uninstall`, as the volumes do.
apiVersion: v1
kind: ConfigMap
metadata:
  {{- include "gate.metadata" (list . "-created") | nindent 2 }}
  annotations:
    helm.sh/hook: {{ $after }}
    helm.sh/hook-weight: "1"
    helm.sh/hook-delete-policy: before-hook-creation
data:
  created: The cluster exists. Delete this ConfigMap only together with the volumes of all nodes.
{{- with $subfolders := include "gate.subfolders" . | fromJsonArray }}
{{- /* Nobody can be registered before the first install, so groups may lack members. */}}
{{- $apply := "qgate apply /etc/quorum-gate/folder --allow-missing-members" }}
{{- if eq (len $subfolders) 1 }}
{{- $apply = "qgate policy apply /etc/quorum-gate/folder/policies" }}
{{- end }}
{{- if $.Values.prune }}
{{- $apply = print $apply " --prune" }}
{{- end }}
{{- if $.Values.allowForgetting }}
{{- $apply = print $apply " --allow-forgetting" }}
{{- end }}
{{- $script := list
    $wait
    "QGATE_API_KEY=$(cat /etc/quorum-gate/admin/admin.key)"
    "export QGATE_API_KEY"
    $apply | join "\n" }}
---
{{ include "gate.job" (dict "root" $ "name" "policies" "events" $after "weight" 2
    "script" $script "subfolders" $subfolders) }}
{{- end }}
{{- end }}
