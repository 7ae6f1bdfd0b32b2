global:
  scrape_interval: 10s
  evaluation_interval: 10s # a minute unless told, and alerts would be as late
rule_files:
  - alerts.yml
scrape_configs:
  - job_name: gache
    # With a password or the cluster's key, turn the next line on. The file has the password, or a token with --observe.
    # authorization: { credentials_file: gache.token }
    # With the cluster's key, also these two:
    # scheme: https
    # tls_config: { ca_file: cluster.ca }
    static_configs:
      - targets: ["127.0.0.1:8001", "127.0.0.1:8002", "127.0.0.1:8003"]
