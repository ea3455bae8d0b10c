{{- if include "galgo.scales" . -}}
{{- $name := include "galgo.name" . -}}
{{- $secret := include "galgo.secretName" . | quote -}}
# Lets nodes join, and drains the surplus ones before the StatefulSet deletes their pods. A preStop hook could not do
# that, because it cannot tell a restart from a removal.
apiVersion: batch/v1
kind: Job
metadata:
  name: {{ $name }}-scale
  labels:
    {{- include "galgo.labels" . | nindent 4 }}
  annotations:
    helm.sh/hook: pre-upgrade
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
spec:
  backoffLimit: 3
  template:
    # The pod lacks the labels of the nodes, so the Services do not select it.
    spec:
      {{- include "galgo.pod" . | nindent 6 }}
      restartPolicy: Never
      containers:
        - name: scale
          {{- include "galgo.container" . | nindent 10 }}
          args: ["cluster", "scale", {{ .Values.nodes | quote }}, "--fewer-replicas={{ .Values.allowFewerReplicas | default false }}"]
          env:
            - name: POD_NAMESPACE
              valueFrom: {fieldRef: {fieldPath: metadata.namespace}}
            - name: GALGO_ADDRESS
              value: {{ $name }}-0.{{ $name }}-nodes.$(POD_NAMESPACE).svc.{{ .Values.clusterDomain }}
            - name: GALGO_USERNAME
              valueFrom: {secretKeyRef: {name: {{ $secret }}, key: root-username}}
            - name: GALGO_PASSWORD
              valueFrom: {secretKeyRef: {name: {{ $secret }}, key: root-password}}
            {{- if .Values.tls.clientsSecretName }}
            - name: GALGO_TLS_CA_FILE
              value: /run/galgo/clients-tls/tls.crt
            {{- end }}
          resources:
            requests: {cpu: 10m, memory: 128Mi}
            limits: {memory: 128Mi}
          {{- with .Values.tls.clientsSecretName }}
          volumeMounts:
            - {name: clients-tls, mountPath: /run/galgo/clients-tls, readOnly: true}
      volumes:
        - name: clients-tls
          secret: {secretName: {{ . | quote }}, defaultMode: 0440, items: [{key: tls.crt, path: tls.crt}]}
          {{- end }}
{{- end }}
