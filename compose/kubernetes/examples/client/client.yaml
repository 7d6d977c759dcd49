apiVersion: apps/v1
kind: Deployment
metadata: {name: client}
spec:
  selector: {matchLabels: {app: client}}
  template:
    metadata: {labels: {app: client}}
    spec:
      terminationGracePeriodSeconds: 1
      automountServiceAccountToken: false
      enableServiceLinks: false
      securityContext: {seccompProfile: {type: RuntimeDefault}, runAsNonRoot: true, runAsUser: 1000, fsGroup: 1000}
      containers:
        - name: client
          image: localhost/anel:local
          command: [sleep, "2000000000"]
          env: [{name: ANEL_NODES, value: "anel:5001"}, {name: ANEL_KEY, value: /etc/anel/app.key_secret}]
          securityContext: {allowPrivilegeEscalation: false, readOnlyRootFilesystem: true, capabilities: {drop: [ALL]}}
          volumeMounts: [{name: key, mountPath: /etc/anel, readOnly: true}]
      volumes:
        - {name: key, secret: {secretName: app-key, defaultMode: 288}}  # 0440
