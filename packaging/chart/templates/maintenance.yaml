{{- $name := include "beachdb.name" . }}
{{- $stopped := dict }}
{{- range $ordinal := .Values.maintenance }}
{{- if ge (int $ordinal) (int $.Values.replicas) }}
{{- fail (printf "maintenance lists the pod %d, but the pods have the ordinals 0 to %d" (int $ordinal) (sub $.Values.replicas 1)) }}
{{- end }}
{{- $_ := set $stopped (printf "%s-%d" $name (int $ordinal)) "stopped" }}
{{- end }}
# The list is not part of the pods' template, so that a change of it restarts no other pod.
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ $name }}-maintenance
  namespace: {{ .Release.Namespace | quote }}
  labels: {{- include "beachdb.labels" . | nindent 4 }}
data: {{ toJson $stopped }}
