# A minimal Prometheus configuration for one Backstay host. See docs/monitoring.md.
global:
  scrape_interval: 30s
  evaluation_interval: 30s

rule_files:
  - alerts.yml

scrape_configs:
  # The alert rules and the dashboard rely on this job name.
  - job_name: backstay
    file_sd_configs:
      - files: [backstay-targets.json]
