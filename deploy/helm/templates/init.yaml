{{- if and .Values.init (ne (toString .Values.bootstrap) "manual") }}
{{- fail "init=true needs bootstrap=manual. Without that, the pods create a cluster by themselves" }}
{{- end }}
{{- /* --reuse-values keeps init=true, and an upgrade must never create an empty cluster. */}}
{{- if and .Values.init .Release.IsInstall (not .Values.restore) }}
{{- /* No user exists yet, so the Job logs in with the key or the password. */}}
{{- $withoutUser := dict "Values" (set (omit .Values "backup") "backup" (dict "userSecret" "")) }}
{{- $job := include "gache.backupContext" $withoutUser | fromJson }}
# This is no hook: helm install --wait would wait for the pods first, and Argo CD would run a hook again after the volumes are lost.
apiVersion: batch/v1
kind: Job
metadata:
  name: {{ .Release.Name }}-init
  labels: {{ include "gache.labels" . }}
spec:
  template:
    spec:
      {{- include "gache.pod" . | nindent 6 }}
      restartPolicy: Never
      containers:
        - name: init
          command:
            - sh
            - -ec
            - |
              {{- include "gache.backupLogin" $withoutUser | nindent 14 }}
              with_login gache cluster init --timeout 10m
          env:
            - {name: GACHE_AT, value: {{ include "gache.addresses" (list . 1 8000) | quote }}}
            {{- if .Values.keySecret }}
            - {name: GACHE_LOGIN, value: /key/cluster.key}
            {{- end }}
          {{- include "gache.container" $job | nindent 10 }}
      {{- include "gache.volumes" $job | nindent 6 }}
{{- end }}
