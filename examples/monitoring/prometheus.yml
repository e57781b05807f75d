# Scrape configuration for Picket: merge it into /etc/prometheus/prometheus.yml.
rule_files:
  - picket.rules.yml

scrape_configs:
  - job_name: picket # the alert rules require this name
    scrape_interval: 15s
    static_configs:
      - targets: ["10.20.50.1:9750", "10.20.50.2:9750"]
        labels: {cluster: an-cluster}
