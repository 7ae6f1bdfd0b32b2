{{- if and .Values.applications (not (or .Values.passwordSecret .Values.keySecret)) }}
{{- fail "applications need passwordSecret or keySecret. Without a login, any client could reach their keys" }}
{{- end }}
{{- if and .Values.applications (not .Values.restore) }}
{{- $pod := include "gache.applicationsPod" . }}
# This is no hook: it must outwait a restore, which may take longer than Helm waits.
apiVersion: batch/v1
kind: Job
metadata:
  # A Job cannot be changed. Each upgrade gets another one, because a Secret may have a new password.
  name: {{ .Release.Name }}-apps-{{ printf "%d %s" .Release.Revision $pod | sha256sum | trunc 8 }}
  labels: {{ include "gache.labels" . }}
spec:
  template:
    spec: {{- $pod | nindent 6 }}
{{- end }}

{{- define "gache.applicationsPod" -}}
{{- $withoutUser := dict "Values" (set (omit .Values "backup") "backup" (dict "userSecret" "")) }}
{{- $job := include "gache.backupContext" $withoutUser | fromJson }}
{{- include "gache.pod" . }}
restartPolicy: Never
containers:
  - name: applications
    command:
      - sh
      - -ec
      - |
        {{- include "gache.backupLogin" $withoutUser | nindent 8 }}
        until with_login gache ready; do sleep 2; done
        # One wrong application must not hold up the others.
        status=0
        {{- range .Values.applications }}
        with_login gache app add {{ .name }} --update --password-file /passwords/{{ .name }} \
          --memory '{{ .memory | default "none" }}' --connections {{ int (.connections | default 0) }} \
          --evict '{{ .evict | default "none" | replace "'" "'\\''" }}' --forbid '{{ .forbid | default (list "none") | join "," }}'
          {{- if .spread }} --spread{{ end }}
          {{- if hasKey . "suspended" }} {{ ternary "--suspend" "--resume" .suspended }}{{ end }} || status=1
        {{- end }}
        exit $status
    env:
      - {name: GACHE_AT, value: {{ include "gache.addresses" (list . 1 8000) | quote }}}
      {{- if .Values.keySecret }}
      - {name: GACHE_LOGIN, value: /key/cluster.key}
      {{- end }}
    {{- include "gache.container" $job | nindent 4 }}
      - {name: passwords, mountPath: /passwords, readOnly: true}
{{ include "gache.volumes" $job }}
  - name: passwords
    projected:
      defaultMode: 0440
      sources:
        {{- range .Values.applications }}
        - secret: {name: {{ quote .secret }}, items: [{key: password, path: {{ quote .name }}}]}
        {{- end }}
{{- end }}
