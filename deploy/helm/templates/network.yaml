# The pods find each other by their own names, so DNS must know these before the pods are ready.
apiVersion: v1
kind: Service
metadata:
  name: {{ .Release.Name }}
  labels: {{ include "gache.labels" . }}
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {{ include "gache.labels" . }}
  ports:
    - {name: api, port: 8000, targetPort: api}
    {{- if .Values.sentinel.enabled }}
    - {name: sentinel, port: 26379, targetPort: sentinel}
    {{- end }}
    - {name: raft, port: 7000, targetPort: raft}
    - {name: cluster, port: 9000, targetPort: cluster}
---
# For clients: whichever pods are ready.
apiVersion: v1
kind: Service
metadata:
  name: {{ .Release.Name }}-client
  labels: {{ include "gache.labels" . }}
spec:
  {{- if .Values.localReads }}
  {{- if semverCompare "<1.31-0" .Capabilities.KubeVersion.Version }}{{ fail "localReads needs Kubernetes 1.31 or later" }}{{ end }}
  trafficDistribution: {{ ternary "PreferSameZone" "PreferClose" (semverCompare ">=1.35-0" .Capabilities.KubeVersion.Version) }}
  {{- end }}
  selector: {{ include "gache.labels" . }}
  ports:
    - {name: api, port: 8000, targetPort: api}
    {{- if .Values.sentinel.enabled }}
    - {name: sentinel, port: 26379, targetPort: sentinel}
    {{- end }}
---
# Only the pods themselves reach the raft and cluster ports. Without the cluster's key these trust everybody.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: {{ .Release.Name }}
  labels: {{ include "gache.labels" . }}
spec:
  podSelector:
    matchLabels: {{ include "gache.labels" . }}
  policyTypes: [Ingress]
  ingress:
    - ports:
        - {protocol: TCP, port: api}
        {{- if .Values.sentinel.enabled }}
        - {protocol: TCP, port: sentinel}
        {{- end }}
    - from:
        - podSelector:
            matchLabels: {{ include "gache.labels" . }}
      ports:
        - {protocol: TCP, port: raft}
        - {protocol: TCP, port: cluster}
