# 1, 3 or 5 at the installation, and any number up to 128 in a later upgrade.
nodes: 3
# Lets a lower value of nodes leave topics with fewer replicas or zones, as it does below three nodes.
allowFewerReplicas: false
# The value of nodes at the first installation, which the chart otherwise reads from its ConfigMap. Set it to scale with
# helm template or Argo CD, or to install again on kept volumes. Never set it for a new cluster: no pod would found one.
founders: 0
# With helm template or Argo CD, a hook compares nodes and founders with the installation, and refuses what would stop the
# cluster. Turn it off only for an image that is older than the chart, or for a first sync that creates imagePullSecrets.
checkInstalled: true

# The image is on no public registry: push it to yours.
image:
  repository: galgo
  tag: latest
  pullPolicy: IfNotPresent
imagePullSecrets: []

# The Secret with root-username, root-password and shared-secret, which you create.
# Empty: the name of the StatefulSet.
secretName: ""

tls:
  # A Secret with tls.crt and tls.key for all client listeners. Empty: no TLS for clients.
  clientsSecretName: ""
  # A Secret with tls.crt, tls.key and ca.crt for the links between nodes.
  # Empty: the links are still encrypted, and only the shared secret authenticates the peer.
  nodesSecretName: ""

encryption:
  # A Secret with disk.key, to encrypt the volumes from their first start on.
  secretName: ""

# Listeners in addition to TCP.
http:
  enabled: true
websocket:
  enabled: false
quic:
  enabled: false
# In an upgrade from a release without it, enable it once all pods run the new image.
kafka:
  enabled: false
# The schema registry with Confluent's API, at port 8081. A new cluster has it together with http. enabled: false closes it,
# and enabled: true opens it in any cluster. In an upgrade from a release without it, set either once all pods run the new image.
schemas: {}

admin:
  # Lets the metrics at port 9600 name users, streams, topics and consumer groups. That port asks for no login.
  showNames: false

storage:
  # An upgrade alone cannot change it; see "Larger volumes" in docs/operate/kubernetes.md.
  size: 20Gi
  # Empty: the default class. It must give block storage, not a network filesystem.
  className: ""

# While true, a node that starts with an empty volume restores its data from its peers. Changing it restarts no pod.
replaceLostVolume: false

# The server derives its memory budgets from the memory limit.
resources:
  requests:
    cpu: 250m
    memory: 1Gi
  limits:
    memory: 1Gi

# required: never two nodes on one machine; use it in production.
# preferred: also starts where there are fewer machines than nodes.
antiAffinity: preferred
nodeSelector: {}
tolerations: []
priorityClassName: ""
podAnnotations: {}
# For the pods of the nodes and of the hook.
podLabels: {}
# A ServiceAccount for the nodes, which you create, such as one with a role for the bucket of the backups. Empty: default.
serviceAccountName: ""
# Mounts the token and the ca.crt of that account in the nodes, which need them to trust Kubernetes as an issuer of tokens.
automountServiceAccountToken: false

# More volumes for the nodes, as in a pod: [{name: store-ca, configMap: {name: store-ca}}].
extraVolumes: []
# [{name: store-ca, mountPath: /run/galgo/store-ca, readOnly: true}]
extraVolumeMounts: []

podSecurityContext:
  runAsNonRoot: true
  runAsUser: 65532
  runAsGroup: 65532
  fsGroup: 65532
  fsGroupChangePolicy: OnRootMismatch
  seccompProfile:
    type: RuntimeDefault

# At least 10 more than the setting shutdown_timeout: a pod serves for 5 more seconds before it begins to stop.
terminationGracePeriodSeconds: 35

clusterDomain: cluster.local

# Any other setting, as a variable: [{name: GALGO_SYSTEM_LOGGING_LEVEL, value: debug}].
env: []
