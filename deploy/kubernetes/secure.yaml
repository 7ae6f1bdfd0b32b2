# What the cluster's key changes in gache.yaml. kustomization.yaml puts both together.
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: gache
spec:
  template:
    spec:
      containers:
        - name: gache
          env:
            - {name: GACHE_INSECURE_CLUSTER, value: "false"}
            - {name: GACHE_CLUSTER_KEY, value: /key/cluster.key}
            # The certificates must have the names of the Service, because some clients do not say which name they use.
            - name: POD_NAMESPACE
              valueFrom:
                fieldRef: {fieldPath: metadata.namespace}
            - {name: GACHE_ALLOWED_HOSTS, value: "gache-client,gache-client.$(POD_NAMESPACE),gache-client.$(POD_NAMESPACE).svc,gache-client.$(POD_NAMESPACE).svc.cluster.local"}
          volumeMounts:
            - {name: key, mountPath: /key, readOnly: true}
      volumes:
        - name: key
          secret:
            secretName: gache-key
            # The pod's group (fsGroup) reads it, and nobody else.
            defaultMode: 0440
