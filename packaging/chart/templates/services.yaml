# Clients use this Service, which leads to any pod that is ready.
apiVersion: v1
kind: Service
metadata:
  name: {{ include "beachdb.name" . }}
  namespace: {{ .Release.Namespace | quote }}
  labels: {{- include "beachdb.labels" . | nindent 4 }}
  {{- with .Values.service.annotations }}
  annotations: {{- toYaml . | nindent 4 }}
  {{- end }}
spec:
  type: {{ .Values.service.type }}
  selector: {{- include "beachdb.selector" . | nindent 4 }}
  ports:
    - {name: client, port: {{ .Values.service.port }}, targetPort: client}
    {{- if .Values.sharding.clusterPort }}
    - {name: redis-cluster, port: 7379, targetPort: redis-cluster}
    {{- end }}
---
# The nodes find each other through this Service. They must do so before they can become ready.
apiVersion: v1
kind: Service
metadata:
  name: {{ include "beachdb.name" . }}-headless
  namespace: {{ .Release.Namespace | quote }}
  labels: {{- include "beachdb.labels" . | nindent 4 }}
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {{- include "beachdb.selector" . | nindent 4 }}
  ports:
    - {name: client, port: 6379, targetPort: client}
    - {name: http, port: 8379, targetPort: http}
    - {name: peer, port: 16379, targetPort: peer}
    {{- if .Values.sharding.clusterPort }}
    - {name: redis-cluster, port: 7379, targetPort: redis-cluster}
    {{- end }}
