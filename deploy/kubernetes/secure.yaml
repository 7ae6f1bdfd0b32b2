# Written by ./render from ../helm. Checksum: d30ca4edf0092705
---
# Source: gache/templates/network.yaml
# Only the pods themselves reach the raft and cluster ports. Without the cluster's key these trust everybody.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: gache
  labels: {app.kubernetes.io/name: gache}
spec:
  podSelector:
    matchLabels: {app.kubernetes.io/name: gache}
  policyTypes: [Ingress]
  ingress:
    - ports:
        - {protocol: TCP, port: api}
    - from:
        - podSelector:
            matchLabels: {app.kubernetes.io/name: gache}
      ports:
        - {protocol: TCP, port: raft}
        - {protocol: TCP, port: cluster}

---
# Source: gache/templates/nodes.yaml
# Kubernetes may evict only one pod at a time, so that a majority stays.
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: gache
  labels: {app.kubernetes.io/name: gache}
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {app.kubernetes.io/name: gache}
---
# Source: gache/templates/network.yaml
# The pods find each other by their own names, so DNS must know these before the pods are ready.
apiVersion: v1
kind: Service
metadata:
  name: gache
  labels: {app.kubernetes.io/name: gache}
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {app.kubernetes.io/name: gache}
  ports:
    - {name: api, port: 8000, targetPort: api}
    - {name: raft, port: 7000, targetPort: raft}
    - {name: cluster, port: 9000, targetPort: cluster}
---
# Source: gache/templates/network.yaml
# For clients: whichever pods are ready.
apiVersion: v1
kind: Service
metadata:
  name: gache-client
  labels: {app.kubernetes.io/name: gache}
spec:
  selector: {app.kubernetes.io/name: gache}
  ports:
    - {name: api, port: 8000, targetPort: api}
---
# Source: gache/templates/nodes.yaml
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: gache
  labels: {app.kubernetes.io/name: gache}
spec:
  serviceName: gache
  replicas: 3
  # All pods start at once, because the first one founds the shard only when the others have answered.
  podManagementPolicy: Parallel
  # A change reaches a pod when deploy/kubernetes/restart replaces it.
  updateStrategy: {type: OnDelete, rollingUpdate: null}
  selector:
    matchLabels: {app.kubernetes.io/name: gache}
  template:
    metadata:
      labels: {app.kubernetes.io/name: gache}
    spec:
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
      # The pause of preStop (10 s), the stop itself (10 s at most), and some reserve.
      terminationGracePeriodSeconds: 30
      affinity:
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: kubernetes.io/hostname
              labelSelector:
                matchLabels: {app.kubernetes.io/name: gache}
      topologySpreadConstraints:
        - maxSkew: 1
          topologyKey: topology.kubernetes.io/zone
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels: {app.kubernetes.io/name: gache}
      containers:
        - name: gache
          args:
            - --join
            - gache-0.gache:8000,gache-1.gache:8000,gache-2.gache:8000
            - --data-dir
            - /data/gache
            # With these two, a pod starts before DNS knows its new address. :: means all addresses, of IPv4 and of IPv6.
            - --advertise
            - $(POD_NAME).gache
            - --listen
            - "::"
            - --cluster-port
            - "9000"
            - --cluster-members
            - gache-0.gache:9000,gache-1.gache:9000,gache-2.gache:9000
            # A cluster from 0.8.0 needs these until gache cluster upgrade.
            - --routing
            - proxy
            - --redis-mode
            - standalone
            - --close-clients-after
            - "2s"
          env:
            - name: POD_NAME
              valueFrom:
                fieldRef: {fieldPath: metadata.name}
            - {name: GACHE_CLUSTER_KEY, value: /key/cluster.key}
            # The certificates must have the names of the Service, because some clients do not say which name they use.
            - name: POD_NAMESPACE
              valueFrom:
                fieldRef: {fieldPath: metadata.namespace}
            - {name: GACHE_ALLOWED_HOSTS, value: "gache-client,gache-client.$(POD_NAMESPACE),gache-client.$(POD_NAMESPACE).svc,gache-client.$(POD_NAMESPACE).svc.cluster.local"}
            - {name: GACHE_BOOTSTRAP, value: manual}
          ports:
            - {name: api, containerPort: 8000}
            - {name: raft, containerPort: 7000}
            - {name: cluster, containerPort: 9000}
          livenessProbe:
            httpGet: {path: /livez, port: api}
            periodSeconds: 5
            timeoutSeconds: 5
            failureThreshold: 12
          readinessProbe:
            httpGet: {path: /readyz, port: api}
            periodSeconds: 2
            timeoutSeconds: 2
            failureThreshold: 2
          # A pod that ends is removed from the endpoints at once, but machines and balancers learn that some seconds later. Until then it must serve.
          lifecycle:
            preStop:
              exec: {command: [sleep, "10"]}
          image: gache:0.9.0
          resources:
            limits:
              memory: 2Gi
            requests:
              cpu: 500m
              memory: 1Gi
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          volumeMounts:
            - {name: key, mountPath: /key, readOnly: true}
            - {name: data, mountPath: /data}
      volumes:
        - name: key
          secret: {secretName: "gache-key", defaultMode: 0440}
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests: {storage: 10Gi}
