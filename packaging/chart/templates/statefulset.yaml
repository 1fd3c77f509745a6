{{- $name := include "beachdb.name" . }}
{{- $peers := include "beachdb.peers" . }}
{{- $scheme := empty .Values.tls.secret | ternary "HTTP" "HTTPS" }}
{{- $restore := .Values.restore }}
{{- $parts := $restore.parts | default 1 | int }}
{{- if and (or $restore.at $restore.timeline $restore.id $restore.keySecret (gt $parts 1)) (not $restore.url) }}
{{- fail "restore.at and the other values under restore need restore.url" }}
{{- end }}
{{- if gt $parts (int .Values.replicas) }}
{{- fail "restore.parts exceeds replicas, but each part needs a pod of its own" }}
{{- end }}
{{- /* The first pod may add a timeline to the same archive before the others choose theirs. */}}
{{- if and (gt $parts 1) (not $restore.timeline) (not (regexMatch "^[0-9a-f]{16}:" ($restore.at | default ""))) }}
{{- fail "restore.parts needs restore.timeline, or a position in restore.at: beach backup list shows both" }}
{{- end }}
{{- $sharding := .Values.sharding }}
{{- if and (or (gt (int .Values.replicas) 15) $sharding.clusterPort) (not $sharding.hashedDatabases) }}
{{- fail "more than 15 replicas, and sharding.clusterPort, need sharding.hashedDatabases" }}
{{- end }}
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ $name }}
  namespace: {{ .Release.Namespace | quote }}
  labels: {{- include "beachdb.labels" . | nindent 4 }}
  annotations:
    checksum/values: {{ include "beachdb.valuesChecksum" . | quote }}
spec:
  serviceName: {{ $name }}-headless
  replicas: {{ .Values.replicas }}
  # No pod is ready before the cluster has formed, so all must start at once.
  podManagementPolicy: Parallel
  # A rolling update would stop a second pod while one is down, so the updater replaces the pods.
  updateStrategy: {type: OnDelete}
  minReadySeconds: 5
  selector:
    matchLabels: {{- include "beachdb.selector" . | nindent 6 }}
  template:
    metadata:
      labels:
        {{- include "beachdb.selector" . | nindent 8 }}
        {{- with .Values.podLabels }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
      {{- $annotations := dict "kubectl.kubernetes.io/default-container" "beachd" }}
      annotations: {{- merge dict (.Values.podAnnotations | default dict) $annotations | toYaml | nindent 8 }}
    spec:
      serviceAccountName: {{ include "beachdb.serviceAccount" . | quote }}
      automountServiceAccountToken: false
      enableServiceLinks: false
      terminationGracePeriodSeconds: {{ .Values.terminationGracePeriodSeconds }}
      securityContext: {{- toYaml .Values.podSecurityContext | nindent 8 }}
      {{- with .Values.image.pullSecrets }}
      imagePullSecrets: {{- toYaml . | nindent 8 }}
      {{- end }}
      {{- range $field := list "nodeSelector" "tolerations" "topologySpreadConstraints" }}
      {{- with index $.Values $field }}
      {{ $field }}: {{- toYaml . | nindent 8 }}
      {{- end }}
      {{- end }}
      {{- with .Values.priorityClassName }}
      priorityClassName: {{ quote . }}
      {{- end }}
      affinity:
        {{- with .Values.nodeAffinity }}
        nodeAffinity: {{- toYaml . | nindent 10 }}
        {{- end }}
        podAntiAffinity:
          {{- if eq .Values.antiAffinity "required" }}
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: kubernetes.io/hostname
              labelSelector:
                matchLabels: {{- include "beachdb.selector" . | nindent 18 }}
          {{- end }}
          preferredDuringSchedulingIgnoredDuringExecution:
            {{- range $key := list "kubernetes.io/hostname" "topology.kubernetes.io/zone" }}
            - weight: 100
              podAffinityTerm:
                topologyKey: {{ $key }}
                labelSelector:
                  matchLabels: {{- include "beachdb.selector" $ | nindent 20 }}
            {{- end }}
      initContainers:
        - name: maintenance
          {{- include "beachdb.container" . | nindent 10 }}
          command:
            - sh
            - -c
            - {{ .Files.Get "files/maintenance.sh" | toJson }}
          env:
            {{- include "beachdb.env" . | nindent 12 }}
            {{- if .Values.archive.keySecret }}
            - {name: BEACH_ARCHIVE_KEY_FILE, value: /etc/beachdb/archive-key/archive-key}
            {{- end }}
      {{- if .Values.restore.url }}
        - name: restore
          {{- include "beachdb.container" . | nindent 10 }}
          command:
            - sh
            - -c
            - {{ .Files.Get "files/restore.sh" | toJson }}
          env:
            {{- include "beachdb.env" . | nindent 12 }}
            - name: RESTORE_URL
              value: {{ quote .Values.restore.url }}
            - name: RESTORE_AT
              value: {{ .Values.restore.at | default "" | quote }}
            - name: RESTORE_TIMELINE
              value: {{ .Values.restore.timeline | default "" | quote }}
            - name: RESTORE_FORCE
              value: {{ .Values.restore.force | default "" | quote }}
            - name: RESTORE_ID
              value: {{ int64 $restore.id | default "" | quote }}
            - name: RESTORE_RECORD
              value: /etc/beachdb/restored/{{ include "beachdb.restoredState" . }}
            - name: RESTORE_PARTS
              value: "{{ $parts }}"
            {{- if include "beachdb.restoreKeySecret" . }}
            - {name: BEACH_ARCHIVE_KEY_FILE, value: /etc/beachdb/restore-key/archive-key}
            {{- end }}
            {{- with (.Values.options).bind }}
            - {name: BEACHD_BIND, value: {{ quote . }}}
            {{- end }}
            - name: REPLICAS
              value: "{{ .Values.replicas }}"
            - name: PEERS
              value: {{ $peers }}
            {{- if .Values.tls.secret }}
            - {name: TLS_FOLDER, value: /etc/beachdb/tls}
            {{- end }}
      {{- end }}
      containers:
        - name: beachd
          {{- include "beachdb.container" . | nindent 10 }}
          args:
            - --cluster
            - auto
            - --cluster-peers
            - {{ $peers }}
            - --cluster-size
            - "{{ .Values.replicas }}"
            - --auto-rejoin
            - {{ .Values.autoRejoin | ternary "yes" "no" | quote }}
            {{- with .Values.archive.url }}
            - --archive
            - {{ quote . }}
            {{- end }}
            {{- if .Values.archive.keySecret }}
            {{- /* An image of 0.4.0 refuses this argument. It would ignore a variable, and upload plain data. */}}
            - --archive-key-file
            - /etc/beachdb/archive-key/archive-key
            {{- end }}
          env:
            {{- include "beachdb.env" . | nindent 12 }}
            - {name: BEACHD_ADVERTISE_HOST, value: "$(POD_NAME).{{ $peers }}"}
            - {name: BEACHD_PASSWORD_FILE, value: /etc/beachdb/password/password}
            - {name: BEACHD_PEER_SECRET_FILE, value: /etc/beachdb/peer/peer-secret}
            {{- if .Values.tls.secret }}
            - {name: BEACHD_TLS_CERT, value: /etc/beachdb/tls/tls.crt}
            - {name: BEACHD_TLS_KEY, value: /etc/beachdb/tls/tls.key}
            - {name: BEACHD_PEER_CA, value: /etc/beachdb/tls/ca.crt}
            {{- end }}
            {{- if .Values.archive.keySecret }}
            - {name: BEACH_ARCHIVE_KEY_FILE, value: /etc/beachdb/archive-key/archive-key}
            {{- end }}
            {{- if $sharding.clusterPort }}
            - {name: BEACHD_REDIS_CLUSTER_PORT, value: "7379"}
            {{- end }}
            {{- if and $sharding.hashedDatabases $sharding.zoneLabel (not (hasKey .Values.options "zone")) }}
            - name: BEACHD_ZONE
              valueFrom: {fieldRef: {fieldPath: "metadata.labels['{{ $sharding.zoneLabel }}']"}}
            {{- end }}
            {{- include "beachdb.options" . | trim | nindent 12 }}
          ports:
            - {name: client, containerPort: 6379}
            - {name: http, containerPort: 8379}
            - {name: peer, containerPort: 16379}
            {{- if $sharding.clusterPort }}
            - {name: redis-cluster, containerPort: 7379}
            {{- end }}
          # /health also answers during a long recovery, so the pod needs no startup probe.
          livenessProbe:
            httpGet: {path: /health, port: http, scheme: "{{ $scheme }}"}
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 6
          readinessProbe:
            httpGet: {path: /ready, port: http, scheme: "{{ $scheme }}"}
            periodSeconds: 2
            timeoutSeconds: 2
            failureThreshold: 2
      volumes:
        - {name: tmp, emptyDir: {}}
        - {name: maintenance, configMap: {name: {{ $name }}-maintenance}}
        {{- if .Values.restore.url }}
        - {name: restored, configMap: {name: {{ $name }}-restored}}
        {{- end }}
        # The mode 288 is 0440, which lets the group fsGroup read the files.
        - name: password
          secret:
            secretName: {{ include "beachdb.passwordSecret" . | quote }}
            defaultMode: 288
            items: [{key: password, path: password}]
        - name: peer
          secret:
            secretName: {{ include "beachdb.peerSecret" . | quote }}
            defaultMode: 288
            items: [{key: peer-secret, path: peer-secret}]
        {{- with .Values.tls.secret }}
        - name: tls
          secret:
            secretName: {{ quote . }}
            defaultMode: 288
        {{- end }}
        {{- with .Values.objectStore.secret }}
        - name: object-store-keys
          secret:
            secretName: {{ quote . }}
            defaultMode: 288
        {{- end }}
        {{- range $volume, $secret := dict "archive-key" .Values.archive.keySecret "restore-key" (include "beachdb.restoreKeySecret" .) }}
        {{- if $secret }}
        - name: {{ $volume }}
          secret:
            secretName: {{ quote $secret }}
            defaultMode: 288
            items: [{key: archive-key, path: archive-key}]
        {{- end }}
        {{- end }}
        {{- with .Values.extraVolumes }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
  volumeClaimTemplates:
    - apiVersion: v1
      kind: PersistentVolumeClaim
      metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        {{- with .Values.persistence.storageClass }}
        storageClassName: {{ quote . }}
        {{- end }}
        resources:
          requests:
            storage: {{ quote .Values.persistence.size }}
