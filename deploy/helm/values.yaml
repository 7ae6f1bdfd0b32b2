# The image is in no registry: build it, push it, and name it here.
image: gache:0.9.0
# Names of Secrets.
imagePullSecrets: []

# "manual": pods with empty volumes create no cluster by themselves, so lost volumes never become an empty database.
bootstrap: auto
# True: a Job runs gache cluster init. Set it with bootstrap=manual, for the first install only.
init: false
# With bootstrap=manual, at the install: that Job restores a file on the volume of backups, "latest", or s3://BUCKET/PATH.
initFrom: ""

# You can raise it while the cluster runs. Then give the new shards their slots: see README.md.
shards: 1
# The pods of each shard: 3 or 5. One of three may fail, and two of five.
voters: 3
# A pod waits until a host without another one is free. Turn this off only for a trial.
onePerHost: true
# Pods advertise POD.RELEASE.NAMESPACE.svc, which Sentinel's clients in other namespaces need. Otherwise POD.RELEASE.
qualifiedNames: true
# True: a change stops no pod, and deploy/kubernetes/restart replaces them. Set it if your tool only renders the chart, as Argo CD does.
manualRestart: false
nodeSelector: {}
tolerations: []

# The store may use what requests and connections leave of the memory limit, unless extraArgs has --max-memory.
resources:
  requests: {cpu: 500m, memory: 1Gi}
  limits: {memory: 2Gi}
storage:
  size: 10Gi
  className: ""

# A Secret whose entry "password" has the password, or two on two lines.
passwordSecret: ""
# A Secret whose entry "cluster.key" has the cluster's key. Monitoring also needs "cluster.ca" in it.
keySecret: ""

tls:
  # A Secret with the entries tls.crt, tls.key and ca.crt, as cert-manager writes it.
  secret: ""
  # "required" or "optional": clients show a certificate that ca.crt has signed.
  clientCertificates: ""
  # True: the common name in a client's certificate is its user.
  certificateUser: false

# A Job adds and updates these applications, and never removes one: see README.md.
#   - {name: shop, secret: shop-login, memory: 2GiB, evict: "cache:", connections: 500, forbid: [keys], spread: false, suspended: false}
applications: []

sentinel:
  enabled: false
  name: mymaster

# "redis": reads of Redis clients use the leader lease.
profile: ""
# True: clients reach a pod of their zone, which reads under a follower lease. Only false turns the leases off again.
localReads: null
closeClientsAfter: 2s
# More options of all nodes, as in [--max-memory, 1GiB].
extraArgs: []

backup:
  enabled: false
  schedule: "0 3 * * *"
  keep: 7
  # A Secret with the login of the job's own user: see README.md. Without it, the job gets the key or the password.
  userSecret: ""
  # Space for two more copies than are kept, and 256 MiB.
  size: 10Gi
  className: ""

# Copies every write into a bucket. It logs in as the backups do.
archive:
  # s3://BUCKET/PATH; empty for no archive.
  address: ""
  keep: 7d
  # Confirms a shorter keep than the archive has. The older history is then deleted.
  shorten: false
  # The time between two uploads; 2s if it is empty.
  interval: ""
  # A Secret with the AWS_ variables, or a ServiceAccount with a role.
  secret: ""
  serviceAccount: ""

# With the restore of an archive: an earlier moment, such as 2027-01-31T14:02Z.
restoreAsOf: ""

# A file on the volume of backups, "latest", or s3://BUCKET/PATH. While it is set, no node runs: see README.md.
restore: ""

# Objects for the Prometheus Operator.
monitoring:
  enabled: false
  # The labels by which your Prometheus selects them.
  labels: {}
  # A Secret whose entry "token" has a token with the right --observe, or one password.
  tokenSecret: ""
  # The text of alert rules: --set-file monitoring.rules=deploy/monitoring/alerts.yml
  rules: ""
