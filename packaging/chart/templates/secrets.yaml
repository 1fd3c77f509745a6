{{- /* An upgrade keeps the stored values. With a new one, a restarted pod could not reach the others. */ -}}
{{- $generated := dict }}
{{- if not .Values.secrets.password }}
{{- $_ := set $generated "password" (include "beachdb.passwordSecret" .) }}
{{- end }}
{{- if not .Values.secrets.peer }}
{{- $_ := set $generated "peer-secret" (include "beachdb.peerSecret" .) }}
{{- end }}
{{- range $key, $name := $generated }}
{{- $stored := lookup "v1" "Secret" $.Release.Namespace $name }}
---
apiVersion: v1
kind: Secret
metadata:
  name: {{ $name }}
  namespace: {{ $.Release.Namespace | quote }}
  labels: {{- include "beachdb.labels" $ | nindent 4 }}
  annotations:
    # The volumes outlive the release, and so does the password for their data.
    helm.sh/resource-policy: keep
type: Opaque
data:
  {{ $key }}: {{ dig "data" $key (randAlphaNum 40 | b64enc) $stored | quote }}
{{- end }}
