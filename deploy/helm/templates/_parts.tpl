{{/* The label of the nodes. Pods of jobs must not have it, because the Services select by it. */}}
{{- define "gache.labels" -}}
{app.kubernetes.io/name: {{ .Release.Name }}}
{{- end }}

{{/* The part of a node's DNS name after the name of its pod. */}}
{{- define "gache.domain" -}}
{{ .Release.Name }}{{ if .Values.qualifiedNames }}.{{ .Release.Namespace }}.svc{{ end }}
{{- end }}

{{/* The addresses of all nodes. Takes a list: the context and a port. */}}
{{- define "gache.addresses" -}}
{{- $top := first . }}
{{- range until (int $top.Values.voters) }}{{ if . }},{{ end }}{{ $top.Release.Name }}-{{ . }}.{{ include "gache.domain" $top }}:{{ last $ }}{{ end }}
{{- end }}

{{/* The settings of every pod. */}}
{{- define "gache.pod" -}}
# Otherwise gache would read the variables of a Service named gache as options.
enableServiceLinks: false
automountServiceAccountToken: false
securityContext:
  runAsNonRoot: true
  runAsUser: 1654
  runAsGroup: 1654
  fsGroup: 1654
  fsGroupChangePolicy: OnRootMismatch
  seccompProfile: {type: RuntimeDefault}
{{- with .Values.imagePullSecrets }}
imagePullSecrets:
  {{- range . }}
  - name: {{ quote . }}
  {{- end }}
{{- end }}
{{- with .Values.nodeSelector }}
nodeSelector: {{- toYaml . | nindent 2 }}
{{- end }}
{{- with .Values.tolerations }}
tolerations: {{- toYaml . | nindent 2 }}
{{- end }}
{{- end }}

{{/* The settings of every container. They end within volumeMounts, so that the caller adds its own. */}}
{{- define "gache.container" -}}
image: {{ .Values.image }}
resources: {{- toYaml .Values.resources | nindent 2 }}
securityContext:
  allowPrivilegeEscalation: false
  readOnlyRootFilesystem: true
  capabilities: {drop: [ALL]}
volumeMounts:
  {{- if .Values.keySecret }}
  - {name: key, mountPath: /key, readOnly: true}
  {{- end }}
  {{- if .Values.passwordSecret }}
  - {name: password, mountPath: /login, readOnly: true}
  {{- end }}
{{- end }}

{{/* The volumes of the Secrets. The pod's group (fsGroup) reads them, and nobody else. The caller may add its own. */}}
{{- define "gache.volumes" -}}
volumes:
  {{- with .Values.keySecret }}
  - name: key
    secret: {secretName: {{ quote . }}, defaultMode: 0440}
  {{- end }}
  {{- with .Values.passwordSecret }}
  - name: password
    secret: {secretName: {{ quote . }}, defaultMode: 0440}
  {{- end }}
{{- end }}

{{/* The spec of a claim. Takes values with size and className. */}}
{{- define "gache.claim" -}}
accessModes: [ReadWriteOnce]
{{- with .className }}
storageClassName: {{ quote . }}
{{- end }}
resources:
  requests: {storage: {{ .size }}}
{{- end }}

{{/*
Refuses an upgrade that would stop a ready pod while another one is down. Kubernetes replaces the pods from the last to the first, and
waits for each. But it does not look at the pods before that one, and the disruption budget does not bind it.
*/}}
{{- define "gache.checkPods" -}}
{{- $set := lookup "apps/v1" "StatefulSet" .Release.Namespace .Release.Name }}
{{- if and $set (not .Values.restore) }}
{{- $down := list }}
{{- range until (int (min $set.spec.replicas .Values.voters)) }}
{{- $name := printf "%s-%d" $.Release.Name . }}
{{- $pod := lookup "v1" "Pod" $.Release.Namespace $name }}
{{- $isReady := false }}
{{- range dig "status" "conditions" list $pod }}
{{- if and (eq .type "Ready") (eq .status "True") (not $pod.metadata.deletionTimestamp) }}{{ $isReady = true }}{{ end }}
{{- end }}
{{- if not $isReady }}
{{- $down = append $down $name }}
{{- else if $down }}
{{- $why := printf "Kubernetes would stop the ready pod %s while these are not ready: %s." $name (join ", " $down) }}
{{- $what := "Wait until they are ready. If they need this change, add --set manualRestart=true, and then run deploy/kubernetes/restart." }}
{{- fail (printf "%s Nothing was changed. %s" $why $what) }}
{{- end }}
{{- end }}
{{- end }}
{{- end }}

{{/* The pod that tries the volume of backups. */}}
{{- define "gache.tryBackups" -}}
{{ include "gache.pod" . }}
restartPolicy: Never
containers:
  - name: try-backups
    command: [sh, -ec, "cd /backups && touch .tried && rm .tried"]
    {{- include "gache.container" . | nindent 4 }}
      - {name: backups, mountPath: /backups}
{{ include "gache.volumes" . }}
  - name: backups
    persistentVolumeClaim: {claimName: {{ .Release.Name }}-backups}
{{- end }}
