{{- $name := include "galgo.name" . -}}
{{- $secret := include "galgo.secretName" . | quote -}}
{{- $domain := printf "%s-nodes.$(POD_NAMESPACE).svc.%s" $name .Values.clusterDomain -}}
{{- $mounted := dict "clients-tls" .Values.tls.clientsSecretName "nodes-tls" .Values.tls.nodesSecretName "encryption" .Values.encryption.secretName -}}
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ include "galgo.name" . }}
  labels:
    {{- include "galgo.labels" . | nindent 4 }}
spec:
  replicas: {{ .Values.nodes }}
  serviceName: {{ $name }}-nodes
  # A node needs a quorum to be ready, so the pods must start in parallel. Updates are still rolling.
  podManagementPolicy: Parallel
  selector:
    matchLabels:
      {{- include "galgo.labels" . | nindent 6 }}
  template:
    metadata:
      labels:
        {{- include "galgo.labels" . | nindent 8 }}
        {{- with .Values.podLabels }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
      annotations:
        checksum/config: {{ include "galgo.config" . | sha256sum | quote }}
        {{- with .Values.podAnnotations }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
    spec:
      automountServiceAccountToken: {{ .Values.automountServiceAccountToken | default false }}
      {{- include "galgo.pod" . | nindent 6 }}
      {{- with .Values.serviceAccountName }}
      serviceAccountName: {{ . | quote }}
      {{- end }}
      terminationGracePeriodSeconds: {{ .Values.terminationGracePeriodSeconds }}
      affinity:
        podAntiAffinity:
          {{- if eq .Values.antiAffinity "required" }}
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: kubernetes.io/hostname
              labelSelector:
                matchLabels:
                  {{- include "galgo.labels" . | nindent 18 }}
          {{- end }}
          preferredDuringSchedulingIgnoredDuringExecution:
            {{- range list "kubernetes.io/hostname" "topology.kubernetes.io/zone" }}
            - weight: 100
              podAffinityTerm:
                topologyKey: {{ . }}
                labelSelector:
                  matchLabels:
                    {{- include "galgo.labels" $ | nindent 20 }}
            {{- end }}
      containers:
        - name: galgo
          {{- include "galgo.container" . | nindent 10 }}
          args: ["server", "--replace=$(REPLACE_LOST_VOLUME)"]
          env:
            - name: POD_NAME
              valueFrom: {fieldRef: {fieldPath: metadata.name}}
            - name: POD_NAMESPACE
              valueFrom: {fieldRef: {fieldPath: metadata.namespace}}
            - name: REPLACE_LOST_VOLUME
              valueFrom: {configMapKeyRef: {name: {{ $name }}, key: replace-lost-volume}}
            - name: GALGO_CONFIG_PATH
              value: /etc/galgo/galgo.toml
            # Where pods have no such label, the node finds its entry by its host name.
            - name: GALGO_REPLICA_ID
              valueFrom: {fieldRef: {fieldPath: "metadata.labels['apps.kubernetes.io/pod-index']"}}
            {{- range until (include "galgo.founders" . | int) }}
            - name: GALGO_CLUSTER_NODES_{{ . }}_IP
              value: {{ $name }}-{{ . }}.{{ $domain }}
            {{- end }}
            # A pod that is not listed above joins the cluster.
            - name: GALGO_CLUSTER_PEER_ADDRESS
              value: $(POD_NAME).{{ $domain }}:9090
            - name: GALGO_CLUSTER_JOIN
              valueFrom: {configMapKeyRef: {name: {{ $name }}, key: join, optional: true}}
            # Kubernetes copies this label from the node since 1.35. Without it the zone is empty.
            - name: GALGO_CLUSTER_ZONE
              valueFrom: {fieldRef: {fieldPath: "metadata.labels['topology.kubernetes.io/zone']"}}
            - name: GALGO_CLUSTER_AUTH_SHARED_SECRET
              valueFrom: {secretKeyRef: {name: {{ $secret }}, key: shared-secret}}
            - name: GALGO_CLUSTER_AUTH_PREVIOUS_SHARED_SECRET
              valueFrom: {secretKeyRef: {name: {{ $secret }}, key: previous-shared-secret, optional: true}}
            - name: GALGO_ROOT_USERNAME
              valueFrom: {secretKeyRef: {name: {{ $secret }}, key: root-username}}
            - name: GALGO_ROOT_PASSWORD
              valueFrom: {secretKeyRef: {name: {{ $secret }}, key: root-password}}
            # For commands that are run by kubectl exec.
            - name: GALGO_ADDRESS
              value: $(POD_NAME).{{ $domain }}
            - name: GALGO_USERNAME
              value: $(GALGO_ROOT_USERNAME)
            - name: GALGO_PASSWORD
              value: $(GALGO_ROOT_PASSWORD)
            {{- if .Values.tls.clientsSecretName }}
            - name: GALGO_TLS_CA_FILE
              value: /run/galgo/clients-tls/tls.crt
            {{- end }}
            {{- with .Values.env }}
            {{- toYaml . | nindent 12 }}
            {{- end }}
          ports:
            {{- range $listener, $l := include "galgo.listeners" . | fromYaml }}
            - {name: {{ $listener }}, containerPort: {{ $l.port }}, protocol: {{ $l.protocol }}}
            {{- end }}
            - {name: replica, containerPort: 9090, protocol: TCP}
            - {name: admin, containerPort: 9600, protocol: TCP}
          # /livez is 200 during a long recovery too, so there is no startup probe.
          livenessProbe:
            httpGet: {path: /livez, port: admin}
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 6
          readinessProbe:
            httpGet: {path: /readyz, port: admin}
            periodSeconds: 5
            timeoutSeconds: 5
            failureThreshold: 3
          # The Service still sends new connections for a moment after the pod starts to terminate.
          lifecycle:
            preStop:
              exec: {command: [/usr/bin/galgo, sleep, 5s]}
          resources:
            {{- toYaml .Values.resources | nindent 12 }}
          volumeMounts:
            - {name: data, mountPath: /var/lib/galgo}
            - {name: config, mountPath: /etc/galgo, readOnly: true}
            {{- range $volume, $secretName := $mounted }}
            {{- if $secretName }}
            - {name: {{ $volume }}, mountPath: /run/galgo/{{ $volume }}, readOnly: true}
            {{- end }}
            {{- end }}
            {{- with .Values.extraVolumeMounts }}
            {{- toYaml . | nindent 12 }}
            {{- end }}
      volumes:
        - name: config
          configMap: {name: {{ $name }}}
        {{- range $volume, $secretName := $mounted }}
        {{- if $secretName }}
        - name: {{ $volume }}
          secret: {secretName: {{ $secretName | quote }}, defaultMode: 0440}
        {{- end }}
        {{- end }}
        {{- with .Values.extraVolumes }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        {{- with .Values.storage.className }}
        storageClassName: {{ . | quote }}
        {{- end }}
        resources:
          requests:
            storage: {{ .Values.storage.size }}
