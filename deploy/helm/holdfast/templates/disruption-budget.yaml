apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: {{ include "holdfast.name" . }}
spec:
  maxUnavailable: 1
  selector:
    matchLabels:
      {{ include "holdfast.selector" . }}
