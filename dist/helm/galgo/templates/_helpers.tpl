{{/* The name of the StatefulSet. Kubernetes adds 11 characters to it in a label of at most 63. */}}
{{- define "galgo.name" -}}
{{- $name := ternary .Release.Name (printf "%s-galgo" .Release.Name) (contains "galgo" .Release.Name) -}}
{{- if not (regexMatch "^[a-z][a-z0-9-]{0,51}$" $name) -}}
{{- fail (printf "%s cannot name a Service and its pods: choose a release name of at most 46 characters, with a letter first and no dot" $name) -}}
{{- end -}}
{{- $name -}}
{{- end -}}

{{- define "galgo.secretName" -}}
{{- .Values.secretName | default (include "galgo.name" .) -}}
{{- end -}}

{{- define "galgo.labels" -}}
app.kubernetes.io/name: galgo
app.kubernetes.io/instance: {{ .Release.Name | quote }}
{{- end -}}

{{/* The listeners for clients that are enabled, by their sections of galgo.toml. */}}
{{- define "galgo.listeners" -}}
tcp: {port: 8090, protocol: TCP}
{{- if .Values.http.enabled }}
http: {port: 3000, protocol: TCP}
{{- end }}
{{- if .Values.websocket.enabled }}
websocket: {port: 8092, protocol: TCP}
{{- end }}
{{- if (.Values.kafka).enabled }}
kafka: {port: 9092, protocol: TCP}
{{- end }}
{{- if dig "enabled" .Values.http.enabled (.Values.schemas | default dict) }}
schemas: {port: 8081, protocol: TCP}
{{- end }}
{{- if .Values.quic.enabled }}
quic: {port: 8080, protocol: UDP}
{{- end }}
{{- end -}}

{{- define "galgo.servicePorts" -}}
{{- range $name, $l := include "galgo.listeners" . | fromYaml }}
    - {name: {{ $name }}, port: {{ $l.port }}, protocol: {{ $l.protocol }}}
{{- end }}
{{- end -}}

{{/* The data of the ConfigMap before this upgrade. It is empty at an installation, and for helm template. */}}
{{- define "galgo.installed" -}}
{{- lookup "v1" "ConfigMap" .Release.Namespace (include "galgo.name" .) | dig "data" dict | toYaml -}}
{{- end -}}

{{/* The number of pods that cluster.nodes lists. It never changes, so scaling restarts no pod. */}}
{{- define "galgo.founders" -}}
{{- $installed := include "galgo.installed" . | fromYaml -}}
{{- coalesce .Values.founders $installed.founders $installed.nodes .Values.nodes -}}
{{- end -}}

{{/* Not empty if this upgrade may change the number of nodes. */}}
{{- define "galgo.scales" -}}
{{- $installed := include "galgo.installed" . | fromYaml -}}
{{- if or (and .Values.founders (not $installed.join)) (and $installed (ne (int $installed.nodes) (int .Values.nodes))) -}}
true
{{- end -}}
{{- end -}}

{{/* Where a pod with an empty volume asks to be admitted. Once a cluster has been scaled, no pod may found another. */}}
{{- define "galgo.join" -}}
{{- if or (include "galgo.scales" .) (include "galgo.installed" . | fromYaml).join -}}
{{- $name := include "galgo.name" . -}}
{{- range until (int (min .Values.nodes 5)) -}}
{{- if . }},{{ end }}{{ $name }}-{{ . }}.{{ $name }}-nodes.{{ $.Release.Namespace }}.svc.{{ $.Values.clusterDomain }}:9090
{{- end -}}
{{- end -}}
{{- end -}}

{{/* What the pods of the nodes and of the hook have in common. */}}
{{- define "galgo.pod" -}}
enableServiceLinks: false
securityContext:
  {{- toYaml .Values.podSecurityContext | nindent 2 }}
{{- range $key, $value := pick .Values "imagePullSecrets" "nodeSelector" "tolerations" "priorityClassName" }}
{{- if $value }}
{{ dict $key $value | toYaml }}
{{- end }}
{{- end }}
{{- end -}}

{{- define "galgo.container" -}}
image: {{ printf "%s:%s" .Values.image.repository .Values.image.tag | quote }}
imagePullPolicy: {{ .Values.image.pullPolicy }}
terminationMessagePolicy: FallbackToLogsOnError
securityContext:
  allowPrivilegeEscalation: false
  readOnlyRootFilesystem: true
  capabilities: {drop: [ALL]}
{{- end -}}

{{/* Refuses values with which the nodes would not start. */}}
{{- define "galgo.check" -}}
{{- if and .Values.replaceLostVolume (eq (int .Values.nodes) 1) -}}
{{- fail "replaceLostVolume: a single node has no peers to restore its volume from; restore a snapshot of the volume" -}}
{{- end -}}
{{- $installed := include "galgo.installed" . | fromYaml -}}
{{- $founders := include "galgo.founders" . | int -}}
{{- $first := coalesce $installed.founders $installed.nodes $founders | int -}}
{{- if ne $founders $first -}}
{{- fail (printf "founders: the cluster began with %d nodes, and that cannot change; remove the value" $first) -}}
{{- end -}}
{{- if not (has $founders (list 1 3 5)) -}}
{{- fail "nodes: a new cluster has 1, 3 or 5; install one, and then change nodes. If the cluster exists, set founders to its first number of nodes" -}}
{{- end -}}
{{- if and $installed (not $installed.founders) (include "galgo.scales" .) -}}
{{- fail (printf "nodes: the installed release cannot be scaled; upgrade it with nodes=%d and without founders first" $first) -}}
{{- end -}}
{{- end -}}

{{/* Refuses additions to the pods that collide with the chart's own. Kubernetes would accept some, and then create no pod. */}}
{{- define "galgo.checkAdditions" -}}
{{- range $label, $_ := include "galgo.labels" . | fromYaml -}}
{{- if hasKey ($.Values.podLabels | default dict) $label -}}
{{- fail (printf "podLabels: the Services select the nodes by %s; choose another label" $label) -}}
{{- end -}}
{{- end -}}
{{- $volumes := list -}}
{{- range .Values.extraVolumes -}}
{{- if has .name (concat $volumes (list "data" "config" "clients-tls" "nodes-tls" "encryption")) -}}
{{- fail (printf "extraVolumes: the name %s is taken; choose another" .name) -}}
{{- end -}}
{{- $volumes = append $volumes .name -}}
{{- end -}}
{{- range .Values.extraVolumeMounts -}}
{{- if not (has .name $volumes) -}}
{{- fail (printf "extraVolumeMounts: there is no volume %s; add it to extraVolumes" .name) -}}
{{- end -}}
{{- if regexMatch "^/(var/lib/galgo|etc/galgo|run/galgo/(clients-tls|nodes-tls|encryption))(/|$)|^/run/galgo$" (clean .mountPath) -}}
{{- fail (printf "extraVolumeMounts: %s overlaps a mount of the chart; choose another path, such as /run/galgo/%s" .mountPath .name) -}}
{{- end -}}
{{- end -}}
{{- end -}}
