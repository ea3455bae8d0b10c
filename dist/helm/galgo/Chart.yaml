apiVersion: v2
name: galgo
description: A message-streaming server, as one, three or five nodes
type: application
version: 0.1.0
kubeVersion: ">=1.25.0-0"
