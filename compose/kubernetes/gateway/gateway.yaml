apiVersion: v1
kind: Service
metadata: {name: anel-gateway}
spec:
  selector: {app: anel-gateway}
  ports: [{name: http, port: 8090}]
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: anel-gateway}
spec:
  replicas: 1
  selector: {matchLabels: {app: anel-gateway}}
  template:
    metadata: {labels: {app: anel-gateway}}
    spec:
      terminationGracePeriodSeconds: 70  # for preStop, and for the requests that it holds
      automountServiceAccountToken: false
      enableServiceLinks: false
      securityContext: {seccompProfile: {type: RuntimeDefault}, runAsNonRoot: true, runAsUser: 1000, fsGroup: 1000}
      containers:
        - name: gateway
          image: localhost/anel:local
          workingDir: /etc/gateway
          # The Secret must have `tokens`, and the gateway's key for the ring. It may also have a certificate.
          command:
            - sh
            - -c
            - |
              set -- --nodes anel:5001 --bind '*' --tokens tokens --key gateway.key_secret
              [ ! -e tls.crt ] || set -- "$@" --tls-cert tls.crt --tls-key tls.key
              exec anel gateway "$@"
          # Kubernetes sends SIGTERM while the Service may still route new connections here.
          lifecycle: {preStop: {exec: {command: [sleep, "10"]}}}
          ports: [{name: http, containerPort: 8090}]
          resources: {requests: {cpu: 50m, memory: 64Mi}, limits: {memory: 2Gi}}
          securityContext: {allowPrivilegeEscalation: false, readOnlyRootFilesystem: true, capabilities: {drop: [ALL]}}
          # It stays ready while the ring is down, because it holds requests then.
          readinessProbe: {tcpSocket: {port: http}, periodSeconds: 2}
          volumeMounts: [{name: secrets, mountPath: /etc/gateway, readOnly: true}]
      volumes:
        - {name: secrets, secret: {secretName: anel-gateway, defaultMode: 288}}  # 0440
