{{- define "beachdb.image" -}}
{{- $repository := required "set image.repository to the image that you have built from the Containerfile" .Values.image.repository -}}
{{ printf "%s:%s" $repository (.Values.image.tag | default .Chart.AppVersion) }}
{{- end -}}

{{/* The server and the container that restores have these fields in common. */}}
{{- define "beachdb.container" -}}
image: {{ include "beachdb.image" . | quote }}
imagePullPolicy: {{ .Values.image.pullPolicy }}
terminationMessagePolicy: FallbackToLogsOnError
securityContext: {{- toYaml .Values.securityContext | nindent 2 }}
resources: {{- toYaml .Values.resources | nindent 2 }}
{{- with .Values.objectStore.secret }}
envFrom:
  - secretRef:
      name: {{ quote . }}
{{- end }}
volumeMounts:
  - {name: data, mountPath: /data}
  - {name: tmp, mountPath: /tmp}
  - {name: password, mountPath: /etc/beachdb/password, readOnly: true}
  - {name: peer, mountPath: /etc/beachdb/peer, readOnly: true}
  {{- if .Values.tls.secret }}
  - {name: tls, mountPath: /etc/beachdb/tls, readOnly: true}
  {{- end }}
  {{- with .Values.extraVolumeMounts }}
  {{- toYaml . | nindent 2 }}
  {{- end }}
{{- end -}}

{{/* Both containers get these variables. */}}
{{- define "beachdb.env" -}}
- name: POD_NAME
  valueFrom: {fieldRef: {fieldPath: metadata.name}}
- {name: BEACHD_DIR, value: /data/db}
- {name: BEACH_PASSWORD_FILE, value: /etc/beachdb/password/password}
{{- with .Values.objectStore.region }}
- name: AWS_REGION
  value: {{ quote . }}
{{- end }}
{{- with .Values.objectStore.endpoint }}
- name: AWS_ENDPOINT_URL
  value: {{ quote . }}
{{- end }}
{{- with .Values.extraEnv }}
{{ toYaml . }}
{{- end }}
{{- end -}}

{{/* Turns the value "options" into variables. Helm would print a million as 1e+06 without int64. */}}
{{- define "beachdb.options" -}}
{{- $fixed := list "dir" "port" "http-port" "peer-port" "redis-cluster-port" "advertise-host" "cluster" "cluster-peers" "cluster-size" "auto-rejoin" "archive" "password-file" "password-hash" "peer-secret-file" "tls-cert" "tls-key" "peer-ca" -}}
{{- range $option, $value := .Values.options }}
{{- if has $option $fixed }}
{{- fail (printf "options.%s is set by the chart: remove it, and see values.yaml for the value that controls it" $option) }}
{{- end }}
- name: BEACHD_{{ $option | upper | replace "-" "_" }}
  value: {{ if kindIs "float64" $value }}{{ int64 $value | quote }}{{ else }}{{ quote $value }}{{ end }}
{{- end }}
{{- end -}}
