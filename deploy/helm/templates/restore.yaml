{{- if .Values.restore }}
{{- $isInBucket := hasPrefix "s3://" .Values.restore }}
# The StatefulSet finds the volume of its first pod by this name.
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  name: data-{{ .Release.Name }}-0
  labels: {{ include "gache.labels" . }}
  annotations: {helm.sh/resource-policy: keep}
spec: {{- include "gache.claim" .Values.storage | nindent 2 }}
---
apiVersion: batch/v1
kind: Job
metadata:
  name: {{ .Release.Name }}-restore
  labels: {{ include "gache.labels" . }}
spec:
  backoffLimit: 0
  template:
    spec:
      {{- include "gache.pod" . | nindent 6 }}
      {{- if and $isInBucket (.Values.archive).serviceAccount }}
      serviceAccountName: {{ quote .Values.archive.serviceAccount }}
      {{- end }}
      restartPolicy: Never
      containers:
        - name: restore
          # gache refuses a folder that has data.
          command:
            - sh
            - -ec
            - |
              {{- include "gache.chooseBackup" "restore" | nindent 14 }}
              gache restore "$FILE" --raft-dir /data/gache ${KEY:+--cluster-key "$KEY"} ${AS_OF:+--as-of "$AS_OF"}
          {{- if and $isInBucket (.Values.archive).secret }}
          envFrom: [{secretRef: {name: {{ quote .Values.archive.secret }}}}]
          {{- end }}
          env:
            {{- if $isInBucket }}
            - {name: TMPDIR, value: /data}
            {{- end }}
            {{- with .Values.restoreAsOf }}
            - {name: AS_OF, value: {{ quote . }}}
            {{- end }}
            - {name: FILE, value: {{ quote .Values.restore }}}
            {{- if .Values.keySecret }}
            - {name: KEY, value: /key/cluster.key}
            {{- end }}
          {{- include "gache.container" . | nindent 10 }}
            - {name: data, mountPath: /data}
            - {name: backups, mountPath: /backups, readOnly: true}
      {{- include "gache.volumes" . | nindent 6 }}
        - name: data
          persistentVolumeClaim: {claimName: data-{{ .Release.Name }}-0}
        - name: backups
          {{- if $isInBucket }}
          emptyDir: {}
          {{- else }}
          persistentVolumeClaim: {claimName: {{ .Release.Name }}-backups}
          {{- end }}
{{- end }}
