apiVersion: apps/v1
kind: StatefulSet
metadata: {name: anel}
spec:
  replicas: 3
  template:
    spec:
      affinity:
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            - {topologyKey: kubernetes.io/hostname, labelSelector: {matchLabels: {app: anel}}}
      containers:
        - name: node
          env:
            - {name: POD_NAMESPACE, valueFrom: {fieldRef: {fieldPath: metadata.namespace}}}
            - {name: NATS_PASSWORD, valueFrom: {secretKeyRef: {name: anel-nats, key: password}}}
            # nats.yaml explains the login.
            - name: ANEL_LEDGER
              value: "nats://$(POD_NAMESPACE):$(NATS_PASSWORD)@anel-nats-0.anel-nats:4222,\
                $(POD_NAMESPACE):$(NATS_PASSWORD)@anel-nats-1.anel-nats:4222,\
                $(POD_NAMESPACE):$(NATS_PASSWORD)@anel-nats-2.anel-nats:4222/$(POD_NAMESPACE)"
