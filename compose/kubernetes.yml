# A ring on three machines of a Kubernetes cluster: three NATS servers that store the ledger, and three nodes with a
# folder each. docs/guides/SCALE.md says how it works.
#
#   kubectl apply -f compose/kubernetes.yml
#   kubectl exec anel-0 -- anel send --nodes anel:5000 "hello"
#   kubectl exec anel-2 -- cat /shared_data/output.txt
#   kubectl exec anel-0 -- anel doctor
#
# To serve only clients with a key, make the first one, and give the ring's secret key to all pods. They find it within a
# minute or two, and serve nobody until then. Keep a copy of the Secret: a new volume does not have that key.
#
#   (umask 077; kubectl exec anel-0 -- anel key new alice --out - >alice.key_secret)
#   kubectl exec anel-0 -- cat /shared_data/.anel/server.key_secret |
#     kubectl create secret generic anel-ring --from-file=server.key_secret=/dev/stdin
#
# Put the image of compose/Dockerfile where your cluster finds it, and name it below. Clients of the cluster connect to
# anel:5000. All pods meet the Pod Security level "restricted".

apiVersion: v1
kind: ConfigMap
metadata: {name: anel-nats}
data:
  nats.conf: |
    port: 4222
    http: 8222
    jetstream {
      store_dir: /data
      sync_interval: always
    }
    cluster {
      name: anel
      port: 6222
      routes: [nats://anel-nats-0.anel-nats:6222, nats://anel-nats-1.anel-nats:6222, nats://anel-nats-2.anel-nats:6222]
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
          image: nats:2.15
          args: [--config, /etc/anel/nats.conf, --name, $(POD_NAME)]
          env:
            - {name: POD_NAME, valueFrom: {fieldRef: {fieldPath: metadata.name}}}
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
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: {name: anel-nats}
spec:
  maxUnavailable: 1  # two of three servers must be there for a message to be acked
  selector: {matchLabels: {app: anel-nats}}
---
# The servers ask for no password, and a pod that reaches them can change the ledger. So only nodes may. This takes
# effect only if the network plugin of your cluster enforces policies.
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
---
# The nodes that take messages now.
apiVersion: v1
kind: Service
metadata: {name: anel}
spec:
  selector: {app: anel}
  ports:
    - {name: clients, port: 5000}
---
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: anel}
spec:
  serviceName: anel
  replicas: 3
  podManagementPolicy: Parallel
  selector: {matchLabels: {app: anel}}
  template:
    metadata: {labels: {app: anel}}
    spec:
      terminationGracePeriodSeconds: 10
      enableServiceLinks: false  # otherwise each Service of the namespace adds variables, such as ANEL_HTTP_PORT
      securityContext:
        seccompProfile: {type: RuntimeDefault}  # unlike Docker, Kubernetes applies none by itself
        runAsNonRoot: true
        runAsUser: 1000
        runAsGroup: 1000
        fsGroup: 1000
        fsGroupChangePolicy: OnRootMismatch  # otherwise each start opens all files to the group, also the secret keys
      affinity:
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            - {topologyKey: kubernetes.io/hostname, labelSelector: {matchLabels: {app: anel}}}
      containers:
        - name: node
          image: anel:local
          env:
            - name: ANEL_LEDGER
              value: nats://anel-nats-0.anel-nats:4222,anel-nats-1.anel-nats:4222,anel-nats-2.anel-nats:4222/orders
            - {name: ANEL_NODES_EXPECTED, value: "3"}  # as many as replicas
            # The pod anel-2 is node 2. Before Kubernetes 1.28 this label is missing, and a node takes any free id.
            - {name: ID, valueFrom: {fieldRef: {fieldPath: "metadata.labels['apps.kubernetes.io/pod-index']"}}}
            # For the probes. The status page and the metrics at this port ask for their token.
            - {name: ANEL_HTTP_PORT, value: "8080"}
            - {name: ANEL_HTTP_BIND, value: "*"}
          ports:
            - {name: clients, containerPort: 5000}
            - {name: http, containerPort: 8080}
          # A node keeps itself below ANEL_MEMORY_BYTES, by default 2 GiB. Change the two together.
          resources: {requests: {cpu: 250m, memory: 512Mi}, limits: {memory: 2Gi}}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          # A node answers only when it has read what its folder lacks from the servers. It gets an hour for that.
          startupProbe:
            httpGet: {path: /healthz, port: http}
            periodSeconds: 2
            timeoutSeconds: 5
            failureThreshold: 1800
          # A node whose main loop has not run for a minute is restarted. One that waits for the servers still answers.
          livenessProbe:
            httpGet: {path: /healthz, port: http}
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 6
          # Ready: it takes messages.
          readinessProbe:
            exec: {command: [anel, status, --nodes, "127.0.0.1:5000", --healthy]}
            periodSeconds: 2
            timeoutSeconds: 5
          volumeMounts:
            - {name: data, mountPath: /shared_data}
            - {name: ring-key, mountPath: /run/secrets/anel_ring, readOnly: true}
      volumes:
        - {name: ring-key, secret: {secretName: anel-ring, optional: true, defaultMode: 0440}}
  volumeClaimTemplates:
    - metadata: {name: data}
      spec:
        accessModes: [ReadWriteOnce]
        resources: {requests: {storage: 10Gi}}
