# An application that only writes a log file, and a native sidecar that sends it.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
resources: [app.yaml]
