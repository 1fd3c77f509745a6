{{/* `helm upgrade --reuse-values` omits the defaults of values that the installed chart lacks. A release
of 0.5.0 that was itself upgraded in that way has only the values of 0.4.0, so all templates must work
without the values that were added since. */}}

{{/* The name leaves room for the suffixes that Kubernetes gives to the labels of a StatefulSet. */}}
{{- define "beachdb.name" -}}
{{- $name := contains "beachdb" .Release.Name | ternary .Release.Name (printf "%s-beachdb" .Release.Name) -}}
{{- if or (gt (len $name) 52) (not (regexMatch "^[a-z][-a-z0-9]*$" $name)) -}}
{{- fail (printf "the name %s must start with a letter, and have at most 52 letters, digits and hyphens: choose another name for the release" $name) -}}
{{- end -}}
{{- $name -}}
{{- end -}}

{{/* This DNS name lists all pods. Each pod also has a name below it. */}}
{{- define "beachdb.peers" -}}
{{ include "beachdb.name" . }}-headless.{{ .Release.Namespace }}.svc.{{ .Values.clusterDomain }}
{{- end -}}

{{- define "beachdb.selector" -}}
app.kubernetes.io/name: beachdb
app.kubernetes.io/instance: {{ .Release.Name | quote }}
{{- end -}}

{{- define "beachdb.labels" -}}
{{ include "beachdb.selector" . }}
app.kubernetes.io/version: {{ .Chart.AppVersion | quote }}
app.kubernetes.io/managed-by: {{ .Release.Service }}
helm.sh/chart: {{ printf "%s-%s" .Chart.Name .Chart.Version | replace "+" "_" | quote }}
{{- end -}}

{{- define "beachdb.passwordSecret" -}}
{{ .Values.secrets.password | default (printf "%s-password" (include "beachdb.name" .)) }}
{{- end -}}

{{- define "beachdb.peerSecret" -}}
{{ .Values.secrets.peer | default (printf "%s-peer" (include "beachdb.name" .)) }}
{{- end -}}

{{- define "beachdb.serviceAccount" -}}
{{- $account := .Values.serviceAccount | default dict -}}
{{ $account.name | default (dig "create" true $account | ternary (include "beachdb.name" .) "default") }}
{{- end -}}

{{- define "beachdb.restoreKeySecret" -}}
{{- if .Values.restore.keySecret -}}
{{ .Values.restore.keySecret }}
{{- else if and .Values.restore.url (eq .Values.restore.url (.Values.archive.url | default "")) -}}
{{ .Values.archive.keySecret | default "" }}
{{- end -}}
{{- end -}}

{{/* An updater acts only on its own values, so an image that cannot start stops no node. */}}
{{- define "beachdb.valuesChecksum" -}}
{{ list .Chart.Version .Values | toJson | sha256sum }}
{{- end -}}

{{/* Names the state that the values under "restore" select. */}}
{{- define "beachdb.restoredState" -}}
{{ pick .Values.restore "url" "at" "id" "timeline" | toJson | sha256sum | trunc 16 }}
{{- end -}}
