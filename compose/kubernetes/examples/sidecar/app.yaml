apiVersion: apps/v1
kind: Deployment
metadata: {name: app}
spec:
  selector: {matchLabels: {app: app}}
  template:
    metadata: {labels: {app: app}}
    spec:
      terminationGracePeriodSeconds: 30
      automountServiceAccountToken: false
      enableServiceLinks: false
      securityContext: {seccompProfile: {type: RuntimeDefault}, runAsNonRoot: true, runAsUser: 1000, fsGroup: 1000}
      initContainers:
        - name: sender
          image: localhost/anel:local
          restartPolicy: Always  # this makes it a sidecar, which starts before the application and stops after it
          command:
            - anel
            - send
            - --follow=/var/log/app/app.log
            - --id=app/$(POD_UID)  # a new pod has a new log, so it needs a new id
            - --state=/var/log/app/sender.state  # it must last as long as the log
            - --grace-period=25  # outlasts an election of the NATS servers
          env:
            - {name: POD_UID, valueFrom: {fieldRef: {fieldPath: metadata.uid}}}
            - {name: ANEL_NODES, value: "anel:5001"}
            - {name: ANEL_KEY, value: /etc/anel/app.key_secret}
          securityContext: {allowPrivilegeEscalation: false, readOnlyRootFilesystem: true, capabilities: {drop: [ALL]}}
          volumeMounts:
            - {name: logs, mountPath: /var/log/app}
            - {name: key, mountPath: /etc/anel, readOnly: true}
      containers:
        - name: app
          image: localhost/anel:local  # only for its shell
          command:
            - sh
            - -c
            - |
              exec >>/var/log/app/app.log
              trap 'echo "$HOSTNAME stops"; exit' TERM
              for n in $(seq 1000000); do echo "$HOSTNAME line $n"; sleep 1; done
          securityContext: {allowPrivilegeEscalation: false, readOnlyRootFilesystem: true, capabilities: {drop: [ALL]}}
          volumeMounts: [{name: logs, mountPath: /var/log/app}]
      volumes:
        - {name: logs, emptyDir: {}}
        - {name: key, secret: {secretName: app-key, defaultMode: 288}}  # 0440
