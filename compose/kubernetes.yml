# The overlay kubernetes/replicated as one file, for `kubectl apply -f`. docs/guides/kubernetes.md is the guide.
# Generated: ANEL_REWRITE=1 ./dev test full compose.kubernetes.manifests
apiVersion: v1
data:
  ANEL_COMPRESS: zstd
  ANEL_FEED_PORT: "7001"
  ANEL_FORMAT: jsonl
  ANEL_HTTP_BIND: '*'
  ANEL_HTTP_PORT: "8080"
  ANEL_MODE: fast
  ANEL_NODES_EXPECTED: "3"
kind: ConfigMap
metadata:
  name: anel-952d6c79fd
---
apiVersion: v1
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
kind: ConfigMap
metadata:
  name: anel-nats
---
apiVersion: v1
kind: Service
metadata:
  name: anel
spec:
  ports:
  - name: clients
    port: 5001
  - name: feed
    port: 7001
  selector:
    app: anel
---
apiVersion: v1
kind: Service
metadata:
  name: anel-nats
spec:
  clusterIP: None
  ports:
  - name: clients
    port: 4222
  - name: cluster
    port: 6222
  - name: monitoring
    port: 8222
  publishNotReadyAddresses: true
  selector:
    app: anel-nats
---
apiVersion: v1
kind: Service
metadata:
  name: anel-nodes
spec:
  clusterIP: None
  ports:
  - name: clients
    port: 5001
  - name: feed
    port: 7001
  - name: http
    port: 8080
  publishNotReadyAddresses: true
  selector:
    app: anel
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: anel
spec:
  podManagementPolicy: Parallel
  replicas: 3
  selector:
    matchLabels:
      app: anel
  serviceName: anel-nodes
  template:
    metadata:
      labels:
        app: anel
    spec:
      affinity:
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
          - labelSelector:
              matchLabels:
                app: anel
            topologyKey: kubernetes.io/hostname
      automountServiceAccountToken: false
      containers:
      - env:
        - name: POD_NAMESPACE
          valueFrom:
            fieldRef:
              fieldPath: metadata.namespace
        - name: NATS_PASSWORD
          valueFrom:
            secretKeyRef:
              key: password
              name: anel-nats
        - name: ANEL_LEDGER
          value: nats://$(POD_NAMESPACE):$(NATS_PASSWORD)@anel-nats-0.anel-nats:4222,$(POD_NAMESPACE):$(NATS_PASSWORD)@anel-nats-1.anel-nats:4222,$(POD_NAMESPACE):$(NATS_PASSWORD)@anel-nats-2.anel-nats:4222/$(POD_NAMESPACE)
        - name: ID
          valueFrom:
            fieldRef:
              fieldPath: metadata.labels['apps.kubernetes.io/pod-index']
        envFrom:
        - configMapRef:
            name: anel-952d6c79fd
        image: localhost/anel:local
        livenessProbe:
          failureThreshold: 6
          httpGet:
            path: /healthz
            port: http
          periodSeconds: 10
          timeoutSeconds: 5
        name: node
        ports:
        - containerPort: 5001
          name: clients
        - containerPort: 7001
          name: feed
        - containerPort: 8080
          name: http
        readinessProbe:
          exec:
            command:
            - anel
            - status
            - --nodes
            - 127.0.0.1:5001
            - --healthy
          periodSeconds: 2
          timeoutSeconds: 5
        resources:
          limits:
            memory: 2Gi
          requests:
            cpu: 250m
            memory: 512Mi
        securityContext:
          allowPrivilegeEscalation: false
          capabilities:
            drop:
            - ALL
          readOnlyRootFilesystem: true
        startupProbe:
          failureThreshold: 1800
          httpGet:
            path: /healthz
            port: http
          periodSeconds: 2
          timeoutSeconds: 5
        volumeMounts:
        - mountPath: /shared_data
          name: data
        - mountPath: /run/secrets/anel_ring
          name: ring-key
          readOnly: true
        - mountPath: /run/secrets/anel_http
          name: http-token
          readOnly: true
      enableServiceLinks: false
      securityContext:
        fsGroup: 1000
        fsGroupChangePolicy: OnRootMismatch
        runAsGroup: 1000
        runAsNonRoot: true
        runAsUser: 1000
        seccompProfile:
          type: RuntimeDefault
      terminationGracePeriodSeconds: 10
      volumes:
      - name: ring-key
        secret:
          defaultMode: 288
          optional: true
          secretName: anel-ring
      - name: http-token
        secret:
          defaultMode: 288
          optional: true
          secretName: anel-http
  volumeClaimTemplates:
  - metadata:
      name: data
    spec:
      accessModes:
      - ReadWriteOnce
      resources:
        requests:
          storage: 10Gi
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: anel-nats
spec:
  podManagementPolicy: Parallel
  replicas: 3
  selector:
    matchLabels:
      app: anel-nats
  serviceName: anel-nats
  template:
    metadata:
      labels:
        app: anel-nats
    spec:
      affinity:
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
          - labelSelector:
              matchLabels:
                app: anel-nats
            topologyKey: kubernetes.io/hostname
      automountServiceAccountToken: false
      containers:
      - args:
        - --config
        - /etc/anel/nats.conf
        - --name
        - $(POD_NAME)
        - --cluster_name
        - $(POD_NAMESPACE)
        env:
        - name: POD_NAME
          valueFrom:
            fieldRef:
              fieldPath: metadata.name
        - name: POD_NAMESPACE
          valueFrom:
            fieldRef:
              fieldPath: metadata.namespace
        - name: NATS_PASSWORD
          valueFrom:
            secretKeyRef:
              key: password
              name: anel-nats
        - name: CLIENT_LOGIN
          value: '{user: "$(POD_NAMESPACE)", password: "$(NATS_PASSWORD)"}'
        - name: ROUTE_LOGIN
          value: '{user: route, password: "$(NATS_PASSWORD)"}'
        - name: ROUTES
          value: '["nats://route:$(NATS_PASSWORD)@anel-nats-0.anel-nats:6222", "nats://route:$(NATS_PASSWORD)@anel-nats-1.anel-nats:6222",
            "nats://route:$(NATS_PASSWORD)@anel-nats-2.anel-nats:6222"]'
        image: nats:2.15.4
        name: nats
        readinessProbe:
          httpGet:
            path: /healthz
            port: 8222
        resources:
          requests:
            cpu: 250m
            memory: 512Mi
        securityContext:
          allowPrivilegeEscalation: false
          capabilities:
            drop:
            - ALL
          readOnlyRootFilesystem: true
        volumeMounts:
        - mountPath: /data
          name: data
        - mountPath: /etc/anel
          name: configuration
      enableServiceLinks: false
      securityContext:
        fsGroup: 1000
        fsGroupChangePolicy: OnRootMismatch
        runAsGroup: 1000
        runAsNonRoot: true
        runAsUser: 1000
        seccompProfile:
          type: RuntimeDefault
      volumes:
      - configMap:
          name: anel-nats
        name: configuration
  volumeClaimTemplates:
  - metadata:
      name: data
    spec:
      accessModes:
      - ReadWriteOnce
      resources:
        requests:
          storage: 10Gi
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: anel
spec:
  maxUnavailable: 1
  selector:
    matchLabels:
      app: anel
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: anel-nats
spec:
  maxUnavailable: 1
  selector:
    matchLabels:
      app: anel-nats
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: anel-nats
spec:
  ingress:
  - from:
    - podSelector:
        matchLabels:
          app: anel
    ports:
    - port: 4222
    - port: 8222
  - from:
    - podSelector:
        matchLabels:
          app: anel-nats
    ports:
    - port: 6222
  podSelector:
    matchLabels:
      app: anel-nats
  policyTypes:
  - Ingress
