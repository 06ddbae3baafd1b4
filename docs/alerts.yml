# Prometheus rules for Fasti: see operations.md for what to do about each.
groups:
  - name: fasti
    rules:
      - alert: FastiNodeDown
        expr: up{job="fasti"} == 0
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "The node at {{ $labels.instance }} doesn't answer"
          description: "journalctl -u fasti says why it ended. People there can't work with the calendar; other offices can."
      - alert: FastiNotAdmitted
        expr: fasti_admitted == 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "No member admits the office at {{ $labels.instance }} any more"
          description: "fasti status says who refuses it, and what to do."
      - alert: FastiSystemDoesNotConfirm
        expr: fasti_deliveries_oldest_seconds > 900
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.system }} has not confirmed a change for {{ $value | humanizeDuration }}"
          description: "fasti system list says what it answers."
      - alert: FastiDeliveriesGivenUp
        expr: fasti_deliveries_dead > 0
        labels: {severity: critical}
        annotations:
          summary: "{{ $value }} deliveries to {{ $labels.system }} were dead-lettered"
          description: "Mend the system, then: fasti system replay"
      - alert: FastiSystemOff
        expr: fasti_system_active == 0
        for: 30m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.system }} is failing, paused or gone"
      - alert: FastiSystemUnread
        expr: fasti_system_readable == 0
        for: 30m
        labels: {severity: warning}
        annotations:
          summary: "what is changed at {{ $labels.system }} can't be read, or not all of it"
          description: "fasti system show {{ $labels.system }}"
      - alert: FastiMemberAway
        expr: fasti_member_connected == 0
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.office }} has been unreachable for an hour"
      - alert: FastiMemberBehind
        # Above 30 offices, acknowledgments wait for a round, and an office that misses one counts as away.
        expr: >-
          fasti_member_behind_entries > 0 and on (office, instance) fasti_member_connected == 1
          and on (instance) count by (instance) (fasti_member_connected) < 30
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.office }} is connected, and {{ $value }} entries behind"
      - alert: FastiConflicts
        expr: fasti_conflicts > 0
        for: 4h
        labels: {severity: info}
        annotations:
          summary: "{{ $value }} conflicts wait for a person: fasti conflicts"
      - alert: FastiFork
        expr: fasti_forks > 0
        labels: {severity: critical}
        annotations:
          summary: "An office signed two histories: a copied data directory, a restored backup, or a stolen key"
      - alert: FastiClock
        expr: abs(fasti_clock_ahead_seconds) > 300
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "This machine's clock is {{ $value | humanizeDuration }} ahead of other offices': set it, or nothing can be written here"
      - alert: FastiUpgrade
        expr: fasti_deferred_entries > 0
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: "Others write what this version can't read: upgrade this node"
      - alert: FastiBackupOverdue
        expr: time() - fasti_backup_last_timestamp_seconds > 2 * fasti_backup_interval_seconds
        for: 1h
        labels: {severity: critical}
        annotations:
          summary: "There is no good backup of the node at {{ $labels.instance }}, or none of late"
          description: "fasti status says why."
      - alert: FastiDiskFails
        expr: increase(fasti_commit_failures_total[10m]) > 0
        labels: {severity: critical}
        annotations:
          summary: "The disk refused to store something"
