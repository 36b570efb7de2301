# Alert rules for klogfs mounts and mirrors, for rule_files of prometheus.yml.
groups:
  - name: klogfs
    rules:
      - alert: KlogfsDown
        expr: up{job="klogfs"} == 0
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} is down: nobody can read or write there"
      - alert: KlogfsPartitionsOffline
        expr: sum by (instance, log_dir) (klogfs_partitions{state="offline"}) > 0
        labels: {severity: critical}
        annotations:
          summary: "{{ $value }} partitions in {{ $labels.log_dir }} can't be read or written; their status.json says why"
      - alert: KlogfsSyncFailures
        expr: increase(klogfs_sync_failures_total[10m]) > 0
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} could not sync records to disk; the next power loss may delete them"
      - alert: KlogfsCorruptBatches
        expr: sum by (instance, log_dir) (klogfs_corrupt_batches) > 0
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} damaged batches in {{ $labels.log_dir }}; klogfs check says where"
      - alert: KlogfsNotCleaned
        expr: sum by (instance, log_dir) (klogfs_uncleanable_partitions) > 0 or increase(klogfs_retention_failures_total[1h]) > 0
        for: 30m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} can't compact or delete old records, so logs grow; status.json says why"
      - alert: KlogfsDiskFull
        expr: klogfs_log_dir_full == 1 or predict_linear(klogfs_log_dir_free_bytes[1h], 4 * 3600) < 0 or klogfs_log_dir_free_bytes / klogfs_log_dir_capacity_bytes < 0.05
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.log_dir }} is full, or soon will be; lower retention.ms or retention.bytes"
      - alert: KlogfsRequestErrors
        expr: sum by (instance, errno) (rate(klogfs_request_errors_total{errno=~"EIO|ENOSPC|EDQUOT"}[5m])) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "requests to {{ $labels.instance }} fail with {{ $labels.errno }}; its log says why"
      - alert: KlogfsSlowWrites
        expr: histogram_quantile(0.99, sum by (instance, le) (rate(klogfs_write_duration_seconds_bucket[5m]))) > 1
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "one write in a hundred to {{ $labels.instance }} takes longer than a second"
      - alert: KlogfsGroupFallsBehind
        expr: deriv(klogfs_group_lag_records[30m]) > 0 and klogfs_group_lag_records > 100000
        for: 30m
        labels: {severity: warning}
        annotations:
          summary: "group {{ $labels.group }} is {{ $value }} records behind, and falling further behind"
      - alert: KlogfsMirrorBehind
        expr: max by (instance, topic) (klogfs_mirror_lag_seconds) > 300
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "the copy of {{ $labels.topic }} is {{ $value | humanizeDuration }} behind the cluster"
      # This also fires if a mirror has stopped, has no partitions, or has never caught up. If a timer runs the mirror, take
      # the metric from a mount or from klogfs serve, and raise the limits of this rule and of KlogfsMirrorBehind.
      - alert: KlogfsBackupOld
        expr: time() - klogfs_mirror_up_to_date_timestamp_seconds > 3600
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "the backup at {{ $labels.instance }} has not been up to date for over an hour; klogfs check says why"
      - alert: KlogfsMirrorProblems
        expr: klogfs_mirror_problems > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} can't copy everything; its status.json says why"
      # A mirror misses records mostly right after a start, before the first scrape, which increase alone doesn't see.
      - alert: KlogfsMirrorMissedRecords
        expr: klogfs_mirror_missed_offsets_total > 0 unless klogfs_mirror_missed_offsets_total == klogfs_mirror_missed_offsets_total offset 1h
        labels: {severity: warning}
        annotations:
          summary: "the cluster deleted records before {{ $labels.instance }} had copied them; its status.json has the offsets"
      - alert: KlogfsMirrorSetRecordsAside
        expr: klogfs_mirror_set_aside_offsets_total > 0 unless klogfs_mirror_set_aside_offsets_total == klogfs_mirror_set_aside_offsets_total offset 1h
        labels: {severity: warning}
        annotations:
          summary: "the cluster deleted records early, and {{ $labels.instance }} has set them aside; klogfs check says how to restore them"
