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
{{- if .Values.quic.enabled }}
quic: {port: 8080, protocol: UDP}
{{- end }}
{{- end -}}

{{- define "galgo.servicePorts" -}}
{{- range $name, $l := include "galgo.listeners" . | fromYaml }}
    - {name: {{ $name }}, port: {{ $l.port }}, protocol: {{ $l.protocol }}}
{{- end }}
{{- end -}}

{{/* Refuses values with which the nodes would not start. */}}
{{- define "galgo.check" -}}
{{- if and .Values.replaceLostVolume (eq (int .Values.nodes) 1) -}}
{{- fail "replaceLostVolume: a single node has no peers to restore its volume from; restore a snapshot of the volume" -}}
{{- end -}}
{{- $installed := lookup "v1" "ConfigMap" .Release.Namespace (include "galgo.name" .) | dig "data" "nodes" .Values.nodes | int -}}
{{- if ne $installed (int .Values.nodes) -}}
{{- fail (printf "nodes: the cluster has %d, and the number cannot change; set nodes=%d, or install another release" $installed $installed) -}}
{{- end -}}
{{- end -}}
