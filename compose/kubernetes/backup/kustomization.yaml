# Backs up the volume of anel-0 into the claim `anel-backup`. That claim is not a part of this component, so that
# `kubectl delete -k` leaves it alone.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
resources: [jobs.yaml]
patches:
  - {path: pod.yaml, target: {kind: CronJob, name: "anel-(backup|restore|refill)"}}
configMapGenerator:
  - {name: anel-fill, files: [fill.sh]}
