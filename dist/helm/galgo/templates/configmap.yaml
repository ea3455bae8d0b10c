{{- include "galgo.check" . -}}
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ include "galgo.name" . }}
  labels:
    {{- include "galgo.labels" . | nindent 4 }}
data:
  # The number cannot change after the first start.
  nodes: {{ .Values.nodes | quote }}
  # This is not in the pod template: a change there would restart healthy nodes while one is missing.
  replace-lost-volume: {{ .Values.replaceLostVolume | quote }}
  galgo.toml: |
    {{- include "galgo.config" . | nindent 4 | replace "\n    \n" "\n\n" }}
