apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: {name: anel}
spec:
  maxUnavailable: 1
  selector: {matchLabels: {app: anel}}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: {name: anel-nats}
spec:
  maxUnavailable: 1  # an ack needs two of the three servers
  selector: {matchLabels: {app: anel-nats}}
