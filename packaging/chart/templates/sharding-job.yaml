{{- if and .Values.sharding.hashedDatabases (not .Values.maintenance) }}
{{- $name := include "beachdb.name" . }}
# This Job turns sharding on when the cluster is healthy and the dry run passes. It changes
# nothing in a sharded cluster.
apiVersion: batch/v1
kind: Job
metadata:
  name: {{ $name }}-shard
  namespace: {{ .Release.Namespace | quote }}
  labels: {{- include "beachdb.labels" . | nindent 4 }}
  annotations:
    helm.sh/hook: post-install,post-upgrade
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
spec:
  backoffLimit: 3
  template:
    # The pod lacks the labels of the nodes, so that no Service leads to it.
    spec:
      restartPolicy: Never
      automountServiceAccountToken: false
      {{- include "beachdb.toolPod" . | nindent 6 }}
      containers:
        - name: shard
          image: {{ include "beachdb.image" . | quote }}
          {{- include "beachdb.toolContainer" . | nindent 10 }}
          command:
            - sh
            - -c
            # An upgrade restarts the nodes, so only a cluster that is not sharded is waited for.
            # The dry run gives its clients ten seconds to show a request that sharding would refuse.
            - |
              if ! beach "$@" cluster status --json | grep -q '"sharding":'; then
                beach "$@" cluster status --wait 600 || exit
                beach "$@" cluster shard --hash "$HASHED_DATABASES" || exit
              fi
              exec beach "$@" cluster shard --hash "$HASHED_DATABASES" --yes
            - sh
            - --connect
            - {{ $name }}-0.{{ include "beachdb.peers" . }}:6379
            {{- if .Values.tls.secret }}
            - --tls-ca=/etc/beachdb/tls/ca.crt
            - --tls-cert=/etc/beachdb/tls/tls.crt
            - --tls-key=/etc/beachdb/tls/tls.key
            {{- end }}
          env:
            - {name: BEACH_PASSWORD_FILE, value: /etc/beachdb/password/password}
            - name: HASHED_DATABASES
              value: {{ join "," .Values.sharding.hashedDatabases | quote }}
          volumeMounts:
            - {name: password, mountPath: /etc/beachdb/password, readOnly: true}
            {{- if .Values.tls.secret }}
            - {name: tls, mountPath: /etc/beachdb/tls, readOnly: true}
            {{- end }}
      volumes:
        - name: password
          secret:
            secretName: {{ include "beachdb.passwordSecret" . | quote }}
            defaultMode: 288
            items: [{key: password, path: password}]
        {{- with .Values.tls.secret }}
        - name: tls
          secret:
            secretName: {{ quote . }}
            defaultMode: 288
        {{- end }}
{{- end }}
