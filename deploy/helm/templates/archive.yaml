{{- if and (.Values.archive).address (not .Values.restore) }}
{{- if and .Values.keySecret (not .Values.backup.userSecret) }}
{{- fail "the archive logs in as a user of its own, not with the cluster's key: set backup.userSecret, as the chart's README.md shows" }}
{{- end }}
{{- $job := include "gache.backupContext" . | fromJson }}
apiVersion: apps/v1
kind: Deployment
metadata:
  name: {{ .Release.Name }}-archive
  labels: {{ include "gache.labels" . }}
spec:
  # During an update two run at once, which does no harm.
  replicas: 1
  selector:
    matchLabels: {app.kubernetes.io/name: {{ .Release.Name }}-archive}
  template:
    metadata:
      labels: {app.kubernetes.io/name: {{ .Release.Name }}-archive}
    spec:
      {{- include "gache.pod" . | nindent 6 }}
      {{- with .Values.archive.serviceAccount }}
      serviceAccountName: {{ quote . }}
      {{- end }}
      containers:
        - name: archive
          # The shell passes SIGTERM on, so that the last writes are copied.
          command:
            - sh
            - -ec
            - |
              {{- include "gache.backupLogin" . | nindent 14 }}
              trap 'trap "" TERM; kill 0; sleep 5; exit' TERM
              with_login gache backup --follow "$ARCHIVE" --keep "$KEEP"{{ if .Values.archive.shorten }} --shorten{{ end }}{{ with .Values.archive.interval }} --interval {{ quote . }}{{ end }} &
              wait $!
          env:
            - {name: GACHE_AT, value: {{ include "gache.addresses" (list . 1 8000) | quote }}}
            - {name: ARCHIVE, value: {{ quote .Values.archive.address }}}
            - {name: KEEP, value: {{ .Values.archive.keep | default "7d" | quote }}}
          {{- with .Values.archive.secret }}
          envFrom: [{secretRef: {name: {{ quote . }}}}]
          {{- end }}
          {{- include "gache.container" $job | nindent 10 }}
      {{- include "gache.volumes" $job | nindent 6 }}
{{- end }}
