{{- if gt (int .Values.nodes) 1 -}}
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: {{ include "galgo.name" . }}
  labels:
    {{- include "galgo.labels" . | nindent 4 }}
spec:
  maxUnavailable: 1
  selector:
    matchLabels:
      {{- include "galgo.labels" . | nindent 6 }}
{{- end }}
