# A pod from which you can try the ring with kubectl exec.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
resources: [client.yaml]
