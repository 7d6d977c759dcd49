# Three nodes and three NATS servers on three machines. The ring survives the loss of any one machine.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources: [../base, nats.yaml, budgets.yaml]
patches: [{path: nodes.yaml}]
configMapGenerator:
  - {name: anel, behavior: merge, literals: [ANEL_NODES_EXPECTED=3]}
