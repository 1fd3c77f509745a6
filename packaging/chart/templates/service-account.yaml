{{- if dig "create" true (.Values.serviceAccount | default dict) }}
# The nodes have no rights in Kubernetes. This account only gives them an identity for a cloud's role.
apiVersion: v1
kind: ServiceAccount
metadata:
  name: {{ include "beachdb.serviceAccount" . | quote }}
  namespace: {{ .Release.Namespace | quote }}
  labels: {{- include "beachdb.labels" . | nindent 4 }}
  {{- with (.Values.serviceAccount).annotations }}
  annotations: {{- toYaml . | nindent 4 }}
  {{- end }}
automountServiceAccountToken: false
{{- else if .Values.serviceAccount.annotations }}
{{- fail "serviceAccount.annotations need serviceAccount.create: annotate the existing account yourself" }}
{{- end }}
