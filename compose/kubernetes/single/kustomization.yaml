# One node with one volume, for any cluster. While its pod restarts, clients wait; its backup is the only second copy.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources: [../base]
configMapGenerator:
  - {name: anel, behavior: merge, literals: [ANEL_NODES_EXPECTED=1]}
