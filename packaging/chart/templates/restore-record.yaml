{{- if .Values.restore.url }}
# The updater adds a key for each restore that has completed, and no pod repeats such a restore.
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ include "beachdb.name" . }}-restored
  namespace: {{ .Release.Namespace | quote }}
  labels: {{- include "beachdb.labels" . | nindent 4 }}
data: {}
{{- end }}
