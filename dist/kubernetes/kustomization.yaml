apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
  - galgo.yaml
images:
  - name: galgo
    newName: galgo # where you have pushed the image
    newTag: latest
