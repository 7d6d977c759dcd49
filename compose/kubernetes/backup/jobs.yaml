# pod.yaml has what these three share.
apiVersion: batch/v1
kind: CronJob
metadata: {name: anel-backup}
spec:
  schedule: "*/5 * * * *"
  concurrencyPolicy: Forbid
  jobTemplate:
    spec:
      backoffLimit: 1
      template:
        spec:
          # Only the machine of anel-0 can mount its volume.
          affinity:
            podAffinity:
              requiredDuringSchedulingIgnoredDuringExecution:
                - {topologyKey: kubernetes.io/hostname, labelSelector: {matchLabels: {statefulset.kubernetes.io/pod-name: anel-0}}}
          containers:
            - {name: anel, command: [anel, backup, --update, /shared_data, /backups/anel]}
---
# The other two never run by themselves. They are templates for `kubectl create job --from`.
apiVersion: batch/v1
kind: CronJob
metadata: {name: anel-restore}
spec:
  suspend: true
  schedule: "@yearly"
  jobTemplate:
    spec:
      backoffLimit: 0
      template:
        spec:
          containers:
            - {name: anel, command: [sh, /scripts/fill.sh, restore]}
---
apiVersion: batch/v1
kind: CronJob
metadata: {name: anel-refill}
spec:
  suspend: true
  schedule: "@yearly"
  jobTemplate:
    spec:
      backoffLimit: 4  # the node locks the volume for a moment whenever it tries to start
      template:
        spec:
          affinity:
            podAffinity:
              preferredDuringSchedulingIgnoredDuringExecution:
                - weight: 100
                  podAffinityTerm: {topologyKey: kubernetes.io/hostname, labelSelector: {matchLabels: {statefulset.kubernetes.io/pod-name: anel-0}}}
          containers:
            - {name: anel, command: [sh, /scripts/fill.sh, refill]}
