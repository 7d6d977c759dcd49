# The servers that store the ledger (docs/guides/multiple-machines.md).
apiVersion: v1
kind: ConfigMap
metadata: {name: anel-nats}
data:
  nats.conf: |
    port: 4222
    http: 8222
    authorization: $CLIENT_LOGIN
    jetstream {
      store_dir: /data
      sync_interval: always
      max_file_store: 5GB
    }
    cluster {
      port: 6222
      authorization: $ROUTE_LOGIN
      routes: $ROUTES
    }
---
# Without an address of its own: each server is reached by its name, also while it starts.
apiVersion: v1
kind: Service
metadata: {name: anel-nats}
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {app: anel-nats}
  ports:
    - {name: clients, port: 4222}
    - {name: cluster, port: 6222}
    - {name: monitoring, port: 8222}
---
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: anel-nats}
spec:
  serviceName: anel-nats
  replicas: 3
  podManagementPolicy: Parallel  # they need each other to start
  selector: {matchLabels: {app: anel-nats}}
  template:
    metadata: {labels: {app: anel-nats}}
    spec:
      automountServiceAccountToken: false
      enableServiceLinks: false
      securityContext:
        seccompProfile: {type: RuntimeDefault}
        runAsNonRoot: true
        runAsUser: 1000
        runAsGroup: 1000
        fsGroup: 1000
        fsGroupChangePolicy: OnRootMismatch
      # One machine may be lost, so no two servers may be on the same.
      affinity:
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            - {topologyKey: kubernetes.io/hostname, labelSelector: {matchLabels: {app: anel-nats}}}
      containers:
        - name: nats
          image: nats:2.15.4
          # For a while, DNS may give a pod's old address, which a pod of another installation may have taken. With the
          # namespace as the cluster's name and as the user, its servers and nodes are refused even if the passwords are equal.
          args: [--config, /etc/anel/nats.conf, --name, $(POD_NAME), --cluster_name, $(POD_NAMESPACE)]
          env:
            - {name: POD_NAME, valueFrom: {fieldRef: {fieldPath: metadata.name}}}
            - {name: POD_NAMESPACE, valueFrom: {fieldRef: {fieldPath: metadata.namespace}}}
            - {name: NATS_PASSWORD, valueFrom: {secretKeyRef: {name: anel-nats, key: password}}}
            # The server parses these as parts of its configuration.
            - {name: CLIENT_LOGIN, value: '{user: "$(POD_NAMESPACE)", password: "$(NATS_PASSWORD)"}'}
            - {name: ROUTE_LOGIN, value: '{user: route, password: "$(NATS_PASSWORD)"}'}
            - name: ROUTES
              value: >-
                ["nats://route:$(NATS_PASSWORD)@anel-nats-0.anel-nats:6222",
                "nats://route:$(NATS_PASSWORD)@anel-nats-1.anel-nats:6222",
                "nats://route:$(NATS_PASSWORD)@anel-nats-2.anel-nats:6222"]
          resources: {requests: {cpu: 250m, memory: 512Mi}}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          readinessProbe:
            httpGet: {path: /healthz, port: 8222}
          volumeMounts:
            - {name: data, mountPath: /data}
            - {name: configuration, mountPath: /etc/anel}
      volumes:
        - {name: configuration, configMap: {name: anel-nats}}
  volumeClaimTemplates:
    - metadata: {name: data}
      spec:
        accessModes: [ReadWriteOnce]
        resources: {requests: {storage: 10Gi}}
---
# The servers' monitoring port has no login, so only nodes may reach the servers. This takes effect only if the network plugin
# of your cluster enforces policies.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata: {name: anel-nats}
spec:
  podSelector: {matchLabels: {app: anel-nats}}
  policyTypes: [Ingress]
  ingress:
    - from: [{podSelector: {matchLabels: {app: anel}}}]
      ports: [{port: 4222}, {port: 8222}]
    - from: [{podSelector: {matchLabels: {app: anel-nats}}}]
      ports: [{port: 6222}]
