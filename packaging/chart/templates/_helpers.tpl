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
