apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: {{ include "beachdb.name" . }}
  namespace: {{ .Release.Namespace | quote }}
  labels: {{- include "beachdb.labels" . | nindent 4 }}
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {{- include "beachdb.selector" . | nindent 6 }}
