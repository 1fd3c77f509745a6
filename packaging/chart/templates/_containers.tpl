{{- define "beachdb.image" -}}
{{- $repository := required "set image.repository to the image that you have built from the Containerfile" .Values.image.repository -}}
{{ printf "%s:%s" $repository (.Values.image.tag | default .Chart.AppVersion) }}
{{- end -}}

{{/* All containers of a node have these fields in common. */}}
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
  - {name: maintenance, mountPath: /etc/beachdb/maintenance, readOnly: true}
  {{- if .Values.objectStore.secret }}
  - {name: object-store-keys, mountPath: /etc/beachdb/object-store, readOnly: true}
  {{- end }}
  {{- if .Values.archive.keySecret }}
  - {name: archive-key, mountPath: /etc/beachdb/archive-key, readOnly: true}
  {{- end }}
  {{- if .Values.restore.url }}
  - {name: restored, mountPath: /etc/beachdb/restored, readOnly: true}
  {{- end }}
  {{- if include "beachdb.restoreKeySecret" . }}
  - {name: restore-key, mountPath: /etc/beachdb/restore-key, readOnly: true}
  {{- end }}
  {{- with .Values.extraVolumeMounts }}
  {{- toYaml . | nindent 2 }}
  {{- end }}
{{- end -}}

{{/* The updater and the Job that shards have the fields of these two templates in common. */}}
{{- define "beachdb.toolPod" -}}
enableServiceLinks: false
securityContext: {{- toYaml .Values.podSecurityContext | nindent 2 }}
{{- with .Values.image.pullSecrets }}
imagePullSecrets: {{- toYaml . | nindent 2 }}
{{- end }}
{{- range $field := list "nodeSelector" "tolerations" }}
{{- with index $.Values $field }}
{{ $field }}: {{- toYaml . | nindent 2 }}
{{- end }}
{{- end }}
{{- end -}}

{{- define "beachdb.toolContainer" -}}
imagePullPolicy: {{ .Values.image.pullPolicy }}
terminationMessagePolicy: FallbackToLogsOnError
securityContext: {{- toYaml .Values.securityContext | nindent 2 }}
resources:
  requests: {cpu: 50m, memory: 64Mi}
  limits: {memory: 64Mi}
{{- end -}}

{{/* All containers of a node get these variables. */}}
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
{{- if .Values.objectStore.secret }}
{{- /* Unlike the variables of envFrom, these files follow a change of the Secret. */}}
{{- range list "AWS_ACCESS_KEY_ID" "AWS_SECRET_ACCESS_KEY" "AWS_SESSION_TOKEN" }}
- {name: {{ . }}_FILE, value: /etc/beachdb/object-store/{{ . }}}
{{- end }}
{{- end }}
{{- with .Values.objectStore.serverSideEncryption }}
- name: BEACHDB_S3_SSE
  value: {{ quote . }}
{{- end }}
{{- with .Values.objectStore.kmsKey }}
- name: BEACHDB_S3_KMS_KEY
  value: {{ quote . }}
{{- end }}
{{- with .Values.extraEnv }}
{{ toYaml . }}
{{- end }}
{{- end -}}

{{/* Turns the value "options" into variables. Helm would print a million as 1e+06 without int64. */}}
{{- define "beachdb.options" -}}
{{- $fixed := list "dir" "port" "http-port" "peer-port" "redis-cluster-port" "advertise-host" "cluster" "cluster-peers" "cluster-size" "auto-rejoin" "archive" "password-file" "password-hash" "peer-secret-file" "tls-cert" "tls-key" "peer-ca" -}}
{{- if .Values.archive.keySecret }}
{{- $fixed = append $fixed "archive-key-file" }}
{{- end }}
{{- range $option, $value := .Values.options }}
{{- if has $option $fixed }}
{{- fail (printf "options.%s is set by the chart: remove it, and see values.yaml for the value that controls it" $option) }}
{{- end }}
- name: BEACHD_{{ $option | upper | replace "-" "_" }}
  value: {{ if kindIs "float64" $value }}{{ int64 $value | quote }}{{ else }}{{ quote $value }}{{ end }}
{{- end }}
{{- end -}}
