{{- if .Values.monitoring.enabled }}
apiVersion: monitoring.coreos.com/v1
kind: PodMonitor
metadata:
  name: {{ .Release.Name }}
  labels: {{ toJson .Values.monitoring.labels }}
spec:
  selector:
    matchLabels: {{ include "gache.labels" . }}
  podMetricsEndpoints:
    - port: api
      path: /metrics
      interval: 10s
      # The alert rules ask for this name.
      relabelings:
        - {action: replace, targetLabel: job, replacement: gache}
      {{- if or .Values.keySecret .Values.passwordSecret }}
      authorization:
        credentials:
          name: {{ required "/metrics needs a login: set monitoring.tokenSecret" .Values.monitoring.tokenSecret | quote }}
          key: token
      {{- end }}
      {{- if (.Values.tls).secret }}
      {{- $secret := quote .Values.tls.secret }}
      scheme: https
      tlsConfig:
        serverName: {{ .Release.Name }}-client
        ca:
          secret: {name: {{ $secret }}, key: ca.crt}
        {{- if eq (toString .Values.tls.clientCertificates) "required" }}
        cert:
          secret: {name: {{ $secret }}, key: tls.crt}
        keySecret: {name: {{ $secret }}, key: tls.key}
        {{- end }}
      {{- else if .Values.keySecret }}
      scheme: https
      tlsConfig:
        serverName: {{ .Release.Name }}-client
        ca:
          secret: {name: {{ quote .Values.keySecret }}, key: cluster.ca}
      {{- end }}
{{- if .Values.monitoring.rules }}
---
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  name: {{ .Release.Name }}
  labels: {{ toJson .Values.monitoring.labels }}
spec: {{- .Values.monitoring.rules | nindent 2 }}
{{- end }}
{{- else if .Values.monitoring.rules }}
{{- fail "monitoring.rules needs monitoring.enabled" }}
{{- end }}
