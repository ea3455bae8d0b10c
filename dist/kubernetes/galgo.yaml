# Three nodes: the chart in dist/helm/galgo with its defaults. They need a Secret; see docs/operate/kubernetes.md.
# Written by: go test ./test -run 'TestChart$' -update-manifests
---
# Source: galgo/templates/poddisruptionbudget.yaml
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: galgo
  labels:
    app.kubernetes.io/name: galgo
    app.kubernetes.io/instance: "galgo"
spec:
  maxUnavailable: 1
  selector:
    matchLabels:
      app.kubernetes.io/name: galgo
      app.kubernetes.io/instance: "galgo"
---
# Source: galgo/templates/configmap.yaml
apiVersion: v1
kind: ConfigMap
metadata:
  name: galgo
  labels:
    app.kubernetes.io/name: galgo
    app.kubernetes.io/instance: "galgo"
data:
  # The next upgrade reads these two.
  nodes: "3"
  founders: "3"
  # These two are not in the pod template: a change there would restart healthy nodes.
  join: ""
  replace-lost-volume: "false"
  galgo.toml: |
    [system]
    path = "/var/lib/galgo"
    logging.file_enabled = false

    [admin]
    address = "0.0.0.0:9600"

    [tcp]
    enabled = true
    address = "0.0.0.0:8090"

    [http]
    enabled = true
    address = "0.0.0.0:3000"

    [websocket]
    enabled = false

    [quic]
    enabled = false

    [cluster]
    enabled = true
    name = "galgo"
    auth.enabled = true
    tls.enabled = true
    tls.self_signed = true

    # The host names depend on the namespace, so they are variables of the StatefulSet.
    [[cluster.nodes]]
    name = "galgo-0"
    replica_id = 0
    ports = { http = 3000, tcp = 8090, tcp_replica = 9090 }
    [[cluster.nodes]]
    name = "galgo-1"
    replica_id = 1
    ports = { http = 3000, tcp = 8090, tcp_replica = 9090 }
    [[cluster.nodes]]
    name = "galgo-2"
    replica_id = 2
    ports = { http = 3000, tcp = 8090, tcp_replica = 9090 }
---
# Source: galgo/templates/founders.yaml
# The API server refuses to change this, also in a dry run, and so warns the tools that run no hooks.
apiVersion: v1
kind: ConfigMap
metadata:
  name: galgo-founders
  labels:
    app.kubernetes.io/name: galgo
    app.kubernetes.io/instance: "galgo"
  annotations:
    kubernetes.io/description: The first number of nodes. Set the chart's value founders to it before you change nodes.
immutable: true
data:
  founders: "3"
---
# Source: galgo/templates/services.yaml
# For clients: any node that is ready.
apiVersion: v1
kind: Service
metadata:
  name: galgo
  labels:
    app.kubernetes.io/name: galgo
    app.kubernetes.io/instance: "galgo"
spec:
  selector:
    app.kubernetes.io/name: galgo
    app.kubernetes.io/instance: "galgo"
  ports:
    - {name: http, port: 3000, protocol: TCP}
    - {name: schemas, port: 8081, protocol: TCP}
    - {name: tcp, port: 8090, protocol: TCP}
---
# Source: galgo/templates/services.yaml
# Gives each pod a host name.
apiVersion: v1
kind: Service
metadata:
  name: galgo-nodes
  labels:
    app.kubernetes.io/name: galgo
    app.kubernetes.io/instance: "galgo"
spec:
  clusterIP: None
  # A node becomes ready only after the others have reached it by its name.
  publishNotReadyAddresses: true
  selector:
    app.kubernetes.io/name: galgo
    app.kubernetes.io/instance: "galgo"
  ports:
    - {name: http, port: 3000, protocol: TCP}
    - {name: schemas, port: 8081, protocol: TCP}
    - {name: tcp, port: 8090, protocol: TCP}
    - {name: replica, port: 9090, protocol: TCP}
    - {name: admin, port: 9600, protocol: TCP}
---
# Source: galgo/templates/statefulset.yaml
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: galgo
  labels:
    app.kubernetes.io/name: galgo
    app.kubernetes.io/instance: "galgo"
spec:
  replicas: 3
  serviceName: galgo-nodes
  # A node needs a quorum to be ready, so the pods must start in parallel. Updates are still rolling.
  podManagementPolicy: Parallel
  selector:
    matchLabels:
      app.kubernetes.io/name: galgo
      app.kubernetes.io/instance: "galgo"
  template:
    metadata:
      labels:
        app.kubernetes.io/name: galgo
        app.kubernetes.io/instance: "galgo"
      annotations:
        checksum/config: "3fc2178336046ef689b1d727cf3a132bf8763c5d460cf79feb8f1abe6d4b81a1"
    spec:
      automountServiceAccountToken: false
      enableServiceLinks: false
      securityContext:
        fsGroup: 65532
        fsGroupChangePolicy: OnRootMismatch
        runAsGroup: 65532
        runAsNonRoot: true
        runAsUser: 65532
        seccompProfile:
          type: RuntimeDefault
      terminationGracePeriodSeconds: 35
      affinity:
        podAntiAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              podAffinityTerm:
                topologyKey: kubernetes.io/hostname
                labelSelector:
                  matchLabels:
                    app.kubernetes.io/name: galgo
                    app.kubernetes.io/instance: "galgo"
            - weight: 100
              podAffinityTerm:
                topologyKey: topology.kubernetes.io/zone
                labelSelector:
                  matchLabels:
                    app.kubernetes.io/name: galgo
                    app.kubernetes.io/instance: "galgo"
      containers:
        - name: galgo
          image: "galgo:latest"
          imagePullPolicy: IfNotPresent
          terminationMessagePolicy: FallbackToLogsOnError
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          args: ["server", "--replace=$(REPLACE_LOST_VOLUME)"]
          env:
            - name: POD_NAME
              valueFrom: {fieldRef: {fieldPath: metadata.name}}
            - name: POD_NAMESPACE
              valueFrom: {fieldRef: {fieldPath: metadata.namespace}}
            - name: REPLACE_LOST_VOLUME
              valueFrom: {configMapKeyRef: {name: galgo, key: replace-lost-volume}}
            - name: GALGO_CONFIG_PATH
              value: /etc/galgo/galgo.toml
            # Where pods have no such label, the node finds its entry by its host name.
            - name: GALGO_REPLICA_ID
              valueFrom: {fieldRef: {fieldPath: "metadata.labels['apps.kubernetes.io/pod-index']"}}
            - name: GALGO_CLUSTER_NODES_0_IP
              value: galgo-0.galgo-nodes.$(POD_NAMESPACE).svc.cluster.local
            - name: GALGO_CLUSTER_NODES_1_IP
              value: galgo-1.galgo-nodes.$(POD_NAMESPACE).svc.cluster.local
            - name: GALGO_CLUSTER_NODES_2_IP
              value: galgo-2.galgo-nodes.$(POD_NAMESPACE).svc.cluster.local
            # A pod that is not listed above joins the cluster.
            - name: GALGO_CLUSTER_PEER_ADDRESS
              value: $(POD_NAME).galgo-nodes.$(POD_NAMESPACE).svc.cluster.local:9090
            - name: GALGO_CLUSTER_JOIN
              valueFrom: {configMapKeyRef: {name: galgo, key: join, optional: true}}
            # Kubernetes copies this label from the node since 1.35. Without it the zone is empty.
            - name: GALGO_CLUSTER_ZONE
              valueFrom: {fieldRef: {fieldPath: "metadata.labels['topology.kubernetes.io/zone']"}}
            - name: GALGO_CLUSTER_AUTH_SHARED_SECRET
              valueFrom: {secretKeyRef: {name: "galgo", key: shared-secret}}
            - name: GALGO_CLUSTER_AUTH_PREVIOUS_SHARED_SECRET
              valueFrom: {secretKeyRef: {name: "galgo", key: previous-shared-secret, optional: true}}
            - name: GALGO_ROOT_USERNAME
              valueFrom: {secretKeyRef: {name: "galgo", key: root-username}}
            - name: GALGO_ROOT_PASSWORD
              valueFrom: {secretKeyRef: {name: "galgo", key: root-password}}
            # For commands that are run by kubectl exec.
            - name: GALGO_ADDRESS
              value: $(POD_NAME).galgo-nodes.$(POD_NAMESPACE).svc.cluster.local
            - name: GALGO_USERNAME
              value: $(GALGO_ROOT_USERNAME)
            - name: GALGO_PASSWORD
              value: $(GALGO_ROOT_PASSWORD)
          ports:
            - {name: http, containerPort: 3000, protocol: TCP}
            - {name: schemas, containerPort: 8081, protocol: TCP}
            - {name: tcp, containerPort: 8090, protocol: TCP}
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
            limits:
              memory: 1Gi
            requests:
              cpu: 250m
              memory: 1Gi
          volumeMounts:
            - {name: data, mountPath: /var/lib/galgo}
            - {name: config, mountPath: /etc/galgo, readOnly: true}
      volumes:
        - name: config
          configMap: {name: galgo}
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests:
            storage: 20Gi
