apiVersion: batch/v1
kind: CronJob
metadata: {name: each-of-them}
spec:
  jobTemplate:
    spec:
      template:
        spec:
          restartPolicy: Never
          automountServiceAccountToken: false
          enableServiceLinks: false
          securityContext:
            seccompProfile: {type: RuntimeDefault}
            runAsNonRoot: true
            runAsUser: 1000
            runAsGroup: 1000
            fsGroup: 1000
            fsGroupChangePolicy: OnRootMismatch
          containers:
            - name: anel
              image: localhost/anel:local
              envFrom: [{configMapRef: {name: anel}}]
              resources: {requests: {cpu: 50m, memory: 64Mi}}
              securityContext: {allowPrivilegeEscalation: false, readOnlyRootFilesystem: true, capabilities: {drop: [ALL]}}
              volumeMounts:
                - {name: data, mountPath: /shared_data}
                - {name: backups, mountPath: /backups}
                - {name: scripts, mountPath: /scripts}
          volumes:
            - {name: data, persistentVolumeClaim: {claimName: data-anel-0}}
            - {name: backups, persistentVolumeClaim: {claimName: anel-backup}}
            - {name: scripts, configMap: {name: anel-fill}}
