{{- if .Values.backup.enabled }}
{{- $job := include "gache.backupContext" . | fromJson }}
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  name: {{ .Release.Name }}-backups
  # It lacks the label of the nodes, so that it stays when their volumes are deleted by that label.
  annotations: {helm.sh/resource-policy: keep}
spec: {{- include "gache.claim" .Values.backup | nindent 2 }}
{{- if not .Values.restore }}
{{- $pod := include "gache.tryBackups" . }}
---
# Most storage classes bind a claim only when a pod uses it, and helm install --wait waits for that.
apiVersion: batch/v1
kind: Job
metadata:
  # A Job cannot be changed, so other settings get another name.
  name: {{ .Release.Name }}-backups-{{ sha256sum $pod | trunc 8 }}
  labels: {{ include "gache.labels" . }}
spec:
  template:
    spec: {{- $pod | nindent 6 }}
{{- end }}
---
apiVersion: batch/v1
kind: CronJob
metadata:
  name: {{ .Release.Name }}-backup
  labels: {{ include "gache.labels" . }}
spec:
  schedule: {{ quote .Values.backup.schedule }}
  suspend: {{ not (empty .Values.restore) }}
  concurrencyPolicy: Forbid
  jobTemplate:
    spec:
      # A job that hangs would forbid all later ones.
      activeDeadlineSeconds: 21600
      template:
        spec:
          {{- include "gache.pod" . | nindent 10 }}
          restartPolicy: Never
          containers:
            - name: backup
              # Old copies go only after the new one has passed its check.
              command:
                - sh
                - -ec
                - |
                  {{- include "gache.backupLogin" . | nindent 18 }}
                  cd /backups
                  with_login gache backup unchecked
                  gache backup --verify unchecked
                  # The first 28 bytes name the cluster. The last copy of an earlier cluster is never deleted.
                  last=$(ls [0-9]*Z.gache 2>/dev/null | tail -n 1)
                  [ -z "$last" ] || cmp -s -n 28 "$last" unchecked || mv "$last" "old-cluster-$last"
                  mv unchecked "$(date -u +%Y%m%dT%H%M%S.%3NZ).gache"
                  sync .
                  ls [0-9]*Z.gache | head -n -{{ int .Values.backup.keep }} | xargs -r rm
                  ls -l
              env:
                - {name: GACHE_AT, value: {{ include "gache.addresses" (list . 1 8000) | quote }}}
                {{- if $job.Values.keySecret }}
                - {name: GACHE_LOGIN, value: /key/cluster.key}
                {{- end }}
              {{- include "gache.container" $job | nindent 14 }}
                - {name: backups, mountPath: /backups}
          {{- include "gache.volumes" $job | nindent 10 }}
            - name: backups
              persistentVolumeClaim: {claimName: {{ .Release.Name }}-backups}
{{- end }}
