# Any node that is ready.
apiVersion: v1
kind: Service
metadata: {name: anel}
spec:
  selector: {app: anel}
  ports:
    - {name: clients, port: 5001}
    - {name: feed, port: 7001}
---
# Each node by its name, such as anel-0.anel-nodes, even if it is not ready.
apiVersion: v1
kind: Service
metadata: {name: anel-nodes}
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {app: anel}
  ports:
    - {name: clients, port: 5001}
    - {name: feed, port: 7001}
    - {name: http, port: 8080}
---
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: anel}
spec:
  serviceName: anel-nodes
  replicas: 1
  podManagementPolicy: Parallel
  selector: {matchLabels: {app: anel}}
  template:
    metadata: {labels: {app: anel}}
    spec:
      terminationGracePeriodSeconds: 10
      automountServiceAccountToken: false
      enableServiceLinks: false  # otherwise each Service of the namespace adds variables, such as ANEL_HTTP_PORT
      securityContext:
        seccompProfile: {type: RuntimeDefault}
        runAsNonRoot: true
        runAsUser: 1000
        runAsGroup: 1000
        fsGroup: 1000
        fsGroupChangePolicy: OnRootMismatch  # otherwise each start opens all files to the group, also the secret keys
      containers:
        - name: node
          image: localhost/anel:local
          envFrom: [{configMapRef: {name: anel}}]
          env:
            # The pod anel-2 is node 2.
            - {name: ID, valueFrom: {fieldRef: {fieldPath: "metadata.labels['apps.kubernetes.io/pod-index']"}}}
          ports:
            - {name: clients, containerPort: 5001}
            - {name: feed, containerPort: 7001}
            - {name: http, containerPort: 8080}
          # A node keeps itself below this limit. For more than 2 GiB, also set ANEL_MEMORY_BYTES.
          resources: {requests: {cpu: 250m, memory: 512Mi}, limits: {memory: 2Gi}}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          # A node answers only when it has recovered or caught up. It gets an hour for that.
          startupProbe:
            httpGet: {path: /healthz, port: http}
            periodSeconds: 2
            timeoutSeconds: 5
            failureThreshold: 1800
          # A node whose main loop has not run for a minute is restarted.
          livenessProbe:
            httpGet: {path: /healthz, port: http}
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 6
          # Ready: it takes messages.
          readinessProbe:
            exec: {command: [anel, status, --nodes, "127.0.0.1:5001", --healthy]}
            periodSeconds: 2
            timeoutSeconds: 5
          volumeMounts:
            - {name: data, mountPath: /shared_data}
            - {name: ring-key, mountPath: /run/secrets/anel_ring, readOnly: true}
            - {name: http-token, mountPath: /run/secrets/anel_http, readOnly: true}
      volumes:
        - {name: ring-key, secret: {secretName: anel-ring, optional: true, defaultMode: 288}}  # 0440
        - {name: http-token, secret: {secretName: anel-http, optional: true, defaultMode: 288}}
  volumeClaimTemplates:
    - metadata: {name: data}
      spec:
        accessModes: [ReadWriteOnce]
        resources: {requests: {storage: 10Gi}}
