{{- $scales := include "galgo.scales" . -}}
{{- /* Where the chart cannot look up its ConfigMap, the hook mounts it. Argo CD runs the hook before every sync, even the first. */ -}}
{{- $checks := and (not (include "galgo.installed" . | fromYaml)) (ne (toString .Values.checkInstalled) "false") -}}
{{- if or $scales $checks -}}
{{- $name := include "galgo.name" . -}}
{{- $secret := include "galgo.secretName" . | quote -}}
# Lets nodes join, and drains the surplus ones before the StatefulSet deletes their pods. A preStop hook could not do
# that, because it cannot tell a restart from a removal.
apiVersion: batch/v1
kind: Job
metadata:
  {{- if $scales }}
  name: {{ $name }}-scale
  {{- else }}
  # This one only checks the values. Its name depends on them, because kubectl apply cannot change a Job.
  name: {{ $name }}-check-{{ list .Values .Chart.Version | toJson | sha256sum | trunc 4 }}
  {{- end }}
  labels:
    {{- include "galgo.labels" . | nindent 4 }}
  annotations:
    helm.sh/hook: pre-upgrade
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
spec:
  {{- if $scales }}
  backoffLimit: 3
  {{- else }}
  backoffLimit: 0
  ttlSecondsAfterFinished: 86400
  {{- end }}
  template:
    # The pod lacks the labels of the nodes, so the Services do not select it.
    {{- with .Values.podLabels }}
    metadata:
      labels:
        {{- toYaml . | nindent 8 }}
    {{- end }}
    spec:
      automountServiceAccountToken: false
      {{- include "galgo.pod" . | nindent 6 }}
      restartPolicy: Never
      containers:
        - name: scale
          {{- include "galgo.container" . | nindent 10 }}
          args: ["cluster", "scale", {{ .Values.nodes | quote }}, "--fewer-replicas={{ .Values.allowFewerReplicas | default false }}"
            {{- if $checks }}, "--installed=/etc/galgo", "--founders={{ .Values.founders | default 0 }}"{{ end }}]
          env:
            - name: POD_NAMESPACE
              valueFrom: {fieldRef: {fieldPath: metadata.namespace}}
            - name: GALGO_ADDRESS
              value: {{ range until (int (min .Values.nodes 5)) }}{{ if . }},{{ end }}{{ $name }}-{{ . }}.{{ $name }}-nodes.$(POD_NAMESPACE).svc.{{ $.Values.clusterDomain }}{{ end }}
            - name: GALGO_USERNAME
              valueFrom: {secretKeyRef: {name: {{ $secret }}, key: root-username, optional: true}}
            - name: GALGO_PASSWORD
              valueFrom: {secretKeyRef: {name: {{ $secret }}, key: root-password, optional: true}}
            {{- if .Values.tls.clientsSecretName }}
            - name: GALGO_TLS_CA_FILE
              value: /run/galgo/clients-tls/tls.crt
            {{- end }}
          resources:
            requests: {cpu: 10m, memory: 128Mi}
            limits: {memory: 128Mi}
          volumeMounts:
            - {name: config, mountPath: /etc/galgo, readOnly: true}
            {{- if .Values.tls.clientsSecretName }}
            - {name: clients-tls, mountPath: /run/galgo/clients-tls, readOnly: true}
            {{- end }}
      # Nothing that the pod refers to need exist before the first sync.
      volumes:
        - name: config
          configMap: {name: {{ $name }}, optional: true}
        {{- with .Values.tls.clientsSecretName }}
        - name: clients-tls
          secret: {secretName: {{ . | quote }}, defaultMode: 0440, items: [{key: tls.crt, path: tls.crt}], optional: true}
        {{- end }}
{{- end }}
