{{- $updater := .Values.updater | default dict }}
{{- if dig "enabled" true $updater }}
{{- $name := include "beachdb.name" . }}
{{- $metadata := dict "name" (printf "%s-updater" $name) "namespace" .Release.Namespace "labels" (include "beachdb.labels" . | fromYaml) }}
{{- /* These labels differ from those of the nodes, so that no Service leads to the updater. */}}
{{- $selector := dict "app.kubernetes.io/name" "beachdb-updater" "app.kubernetes.io/instance" .Release.Name }}
apiVersion: v1
kind: ServiceAccount
metadata: {{- toYaml $metadata | nindent 2 }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata: {{- toYaml $metadata | nindent 2 }}
{{- $pods := list }}
{{- range until (int .Values.replicas) }}
{{- $pods = append $pods (printf "%s-%d" $name .) }}
{{- end }}
rules:
  - {apiGroups: [apps], resources: [statefulsets], verbs: [get], resourceNames: [{{ $name }}]}
  - {apiGroups: [""], resources: [pods], verbs: [list]}
  - {apiGroups: [""], resources: [pods], verbs: [delete], resourceNames: {{ toJson $pods }}}
  - {apiGroups: [""], resources: [pods/eviction], verbs: [create], resourceNames: {{ toJson $pods }}}
  {{- if .Values.restore.url }}
  - {apiGroups: [""], resources: [configmaps], verbs: [patch], resourceNames: [{{ $name }}-restored]}
  {{- end }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata: {{- toYaml $metadata | nindent 2 }}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: {{ $metadata.name }}}
subjects:
  - {kind: ServiceAccount, name: {{ $metadata.name }}, namespace: {{ .Release.Namespace | quote }}}
---
# This pod replaces the outdated nodes. Unlike a hook, it also serves `kubectl rollout restart`, and
# continues after Helm has ended.
apiVersion: apps/v1
kind: Deployment
metadata: {{- toYaml $metadata | nindent 2 }}
spec:
  replicas: {{ empty .Values.maintenance | ternary 1 0 }}
  # The pod is ready only when the update is complete, which has no time limit.
  progressDeadlineSeconds: 2147483647
  revisionHistoryLimit: 1
  selector:
    matchLabels: {{- toYaml $selector | nindent 6 }}
  template:
    metadata:
      labels: {{- merge dict $selector ($updater.podLabels | default dict) | toYaml | nindent 8 }}
    spec:
      serviceAccountName: {{ $metadata.name }}
      {{- include "beachdb.toolPod" . | nindent 6 }}
      containers:
        - name: updater
          image: {{ $updater.image | default (include "beachdb.image" .) | quote }}
          {{- include "beachdb.toolContainer" . | nindent 10 }}
          command:
            - sh
            - -c
            - {{ .Files.Get "files/update.sh" | toJson }}
          env:
            - {name: NAMESPACE, value: {{ .Release.Namespace | quote }}}
            - {name: STATEFUL_SET, value: {{ $name }}}
            - {name: SELECTOR, value: "app.kubernetes.io/name=beachdb,app.kubernetes.io/instance={{ .Release.Name }}"}
            - {name: VALUES_CHECKSUM, value: {{ include "beachdb.valuesChecksum" . | quote }}}
            {{- if .Values.restore.url }}
            - {name: RESTORED_STATE, value: {{ include "beachdb.restoredState" . | quote }}}
            {{- end }}
            - {name: ACCOUNT_FOLDER, value: /var/run/secrets/kubernetes.io/serviceaccount}
            - {name: READY_FILE, value: /tmp/current}
            - {name: PAUSE_SECONDS, value: "5"}
          readinessProbe:
            exec: {command: [test, -e, /tmp/current]}
            periodSeconds: 5
            timeoutSeconds: 5
            failureThreshold: 1
          volumeMounts:
            - {name: tmp, mountPath: /tmp}
      volumes:
        - {name: tmp, emptyDir: {}}
{{- end }}
