{{/* galgo.toml, the same for all nodes. */}}
{{- define "galgo.config" -}}
{{- $listeners := include "galgo.listeners" . | fromYaml -}}
[system]
path = "/var/lib/galgo"
logging.file_enabled = false
{{- if .Values.encryption.secretName }}
encryption.enabled = true
encryption.key_file = "/run/galgo/encryption/disk.key"
{{- end }}

[admin]
address = "0.0.0.0:9600"
{{- if (.Values.admin | default dict).showNames }}
show_names = true
{{- end }}
{{- /* Without [kafka], that listener stays on the loopback interface of the pod. */}}
{{- range $name := concat (list "tcp" "http" "websocket" "quic") (keys (pick $listeners "kafka")) }}

[{{ $name }}]
enabled = {{ hasKey $listeners $name }}
{{- with get $listeners $name }}
address = "0.0.0.0:{{ .port }}"
{{- end }}
{{- /* The schema registry has the TLS of [http], also if that is not enabled. */}}
{{- if and $.Values.tls.clientsSecretName (or (hasKey $listeners $name) (and (eq $name "http") $listeners.schemas)) }}
{{- if eq $name "quic" }}
[quic.certificate]
{{- else }}
[{{ $name }}.tls]
enabled = true
{{- end }}
{{- if ne $name "http" }}
self_signed = false
{{- end }}
cert_file = "/run/galgo/clients-tls/tls.crt"
key_file = "/run/galgo/clients-tls/tls.key"
{{- end }}
{{- end }}
{{- if hasKey (.Values.schemas | default dict) "enabled" }}

[schemas]
address = "{{ with $listeners.schemas }}0.0.0.0:{{ .port }}{{ end }}"
{{- end }}

[cluster]
enabled = true
name = {{ include "galgo.name" . | quote }}
auth.enabled = true
tls.enabled = true
{{- if .Values.tls.nodesSecretName }}
tls.cert_file = "/run/galgo/nodes-tls/tls.crt"
tls.key_file = "/run/galgo/nodes-tls/tls.key"
tls.ca_file = "/run/galgo/nodes-tls/ca.crt"
{{- else }}
tls.self_signed = true
{{- end }}

# The host names depend on the namespace, so they are variables of the StatefulSet.
{{- range until (include "galgo.founders" . | int) }}
[[cluster.nodes]]
name = "{{ include "galgo.name" $ }}-{{ . }}"
replica_id = {{ . }}
ports = { {{ range $name, $l := omit $listeners "schemas" }}{{ $name }} = {{ $l.port }}, {{ end }}tcp_replica = 9090 }
{{- end }}
{{- end -}}
