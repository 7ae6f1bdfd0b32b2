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
