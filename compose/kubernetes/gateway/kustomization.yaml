# The HTTP gateway (docs/guides/http.md), at anel-gateway:8090.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
resources: [gateway.yaml]
