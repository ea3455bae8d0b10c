# For clients: any node that is ready.
apiVersion: v1
kind: Service
metadata:
  name: {{ include "galgo.name" . }}
  labels:
    {{- include "galgo.labels" . | nindent 4 }}
spec:
  selector:
    {{- include "galgo.labels" . | nindent 4 }}
  ports:
    {{- include "galgo.servicePorts" . }}
---
# Gives each pod a host name.
apiVersion: v1
kind: Service
metadata:
  name: {{ include "galgo.name" . }}-nodes
  labels:
    {{- include "galgo.labels" . | nindent 4 }}
spec:
  clusterIP: None
  # A node becomes ready only after the others have reached it by its name.
  publishNotReadyAddresses: true
  selector:
    {{- include "galgo.labels" . | nindent 4 }}
  ports:
    {{- include "galgo.servicePorts" . }}
    - {name: replica, port: 9090, protocol: TCP}
    - {name: admin, port: 9600, protocol: TCP}
