{{- if and (or .Values.init .Values.initFrom) (ne (toString .Values.bootstrap) "manual") }}
{{- fail "init=true and initFrom need bootstrap=manual. Without that, the pods create a cluster by themselves" }}
{{- end }}
{{- /*
--reuse-values keeps init=true, and an upgrade must never create an empty cluster. But it must keep a Job that exists: otherwise
a rollback to the first revision would run it again. A Job cannot change, so an annotation has the spec of the install.
*/}}
{{- $spec := "" }}
{{- if not .Release.IsInstall }}
{{- $spec = lookup "batch/v1" "Job" .Release.Namespace (printf "%s-init" .Release.Name) | dig "metadata" "annotations" "gache/spec" "" }}
{{- else if and (or .Values.init .Values.initFrom) (not .Values.restore) }}
{{- $spec = include "gache.initSpec" . }}
{{- end }}
{{- if $spec }}
# This is no hook: helm install --wait would wait for the pods first, and Argo CD would run a hook again after the volumes are lost.
apiVersion: batch/v1
kind: Job
metadata:
  name: {{ .Release.Name }}-init
  labels: {{ include "gache.labels" . }}
  annotations: {gache/spec: {{ quote $spec }}}
spec: {{- $spec }}
{{- end }}

{{- define "gache.initSpec" }}
{{- $from := .Values.initFrom | default "" }}
{{- $isInBucket := hasPrefix "s3://" $from }}
{{- /* No user exists yet, so the Job logs in with the key or the password. */}}
{{- $withoutUser := dict "Values" (set (omit .Values "backup") "backup" (dict "userSecret" "")) }}
{{- $job := include "gache.backupContext" $withoutUser | fromJson }}
  template:
    spec:
      {{- include "gache.pod" . | nindent 6 }}
      {{- if and $isInBucket (.Values.archive).serviceAccount }}
      serviceAccountName: {{ quote .Values.archive.serviceAccount }}
      {{- end }}
      restartPolicy: Never
      containers:
        - name: init
          command:
            - sh
            - -ec
            - |
              {{- include "gache.backupLogin" $withoutUser | nindent 14 }}
              {{- if $from }}
              {{- include "gache.chooseBackup" "initFrom" | nindent 14 }}
              with_login gache cluster init --timeout 10m --from "$FILE" ${AS_OF:+--as-of "$AS_OF"}
              {{- else }}
              with_login gache cluster init --timeout 10m
              {{- end }}
          {{- if and $isInBucket (.Values.archive).secret }}
          envFrom: [{secretRef: {name: {{ quote .Values.archive.secret }}}}]
          {{- end }}
          env:
            {{- $addresses := list }}
            {{- range until (int (ternary (include "gache.shards" .) "1" (ne $from ""))) }}
            {{- $addresses = append $addresses (include "gache.addresses" (list $ (add1 .) 8000)) }}
            {{- end }}
            - {name: GACHE_AT, value: {{ join "," $addresses | quote }}}
            {{- if $from }}
            - {name: FILE, value: {{ quote $from }}}
            - {name: TMPDIR, value: /data}
            {{- with .Values.restoreAsOf }}
            - {name: AS_OF, value: {{ quote . }}}
            {{- end }}
            {{- end }}
            {{- if .Values.keySecret }}
            - {name: GACHE_LOGIN, value: /key/cluster.key}
            {{- end }}
          {{- include "gache.container" $job | nindent 10 }}
            {{- if $from }}
            - {name: work, mountPath: /data}
            - {name: backups, mountPath: /backups, readOnly: true}
            {{- end }}
      {{- include "gache.volumes" $job | nindent 6 }}
        {{- if $from }}
        - name: work
          emptyDir: {}
        - name: backups
          {{- if $isInBucket }}
          emptyDir: {}
          {{- else }}
          persistentVolumeClaim: {claimName: {{ .Release.Name }}-backups}
          {{- end }}
        {{- end }}
{{- end }}
