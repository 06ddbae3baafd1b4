# Prometheus alert rules for Fasti. See operations.md for troubleshooting.
groups:
  - name: fasti
    rules:
      - alert: FastiNodeDown
        expr: up{job="fasti"} == 0
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "The node at {{ $labels.instance }} is not responding"
          description: "Check `journalctl -u fasti`. This office's users cannot use the calendar; other offices are not affected."
      - alert: FastiAuditLogFails
        expr: increase(fasti_audit_failures_total[1h]) > 0
        labels: {severity: critical}
        annotations:
          summary: "The node at {{ $labels.instance }} could not write its audit log"
          description: "Run `fasti doctor`. The node's log has the missing records."
      - alert: FastiNotAdmitted
        expr: fasti_admitted == 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "All members refuse the key of the office at {{ $labels.instance }}"
          description: "The office was removed, or its key was rotated. Run `fasti status` for the remedy."
      - alert: FastiSystemDoesNotConfirm
        expr: fasti_deliveries_oldest_seconds > 900
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.system }} has not confirmed a change for {{ $value | humanizeDuration }}"
          description: "Run `fasti subscription deliveries` to see the error."
      - alert: FastiDeliveriesGivenUp
        expr: fasti_deliveries_dead > 0
        labels: {severity: critical}
        annotations:
          summary: "{{ $value }} deliveries to {{ $labels.system }} were dead-lettered"
          description: "Fix the external system, then run `fasti subscription replay {{ $labels.system }}`."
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
          summary: "Some or all changes in {{ $labels.system }} cannot be imported"
          description: "Run `fasti subscription show {{ $labels.system }}` to see the error."
      - alert: FastiMemberAway
        expr: fasti_member_connected == 0
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.office }} has been unreachable for an hour"
      - alert: FastiMemberBehind
        # Above 30 offices, acknowledgments wait for a round, and an office that misses one counts as offline.
        expr: >-
          fasti_member_behind_entries > 0 and on (office, instance) fasti_member_connected == 1
          and on (instance) count by (instance) (fasti_member_connected) < 30
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.office }} is connected but {{ $value }} entries behind"
      - alert: FastiConflicts
        expr: fasti_conflicts > 0
        for: 4h
        labels: {severity: info}
        annotations:
          summary: "{{ $value }} conflicts need a decision"
          description: "Resolve them in the web UI or with `fasti conflicts`."
      - alert: FastiSignOffOverdue
        expr: max by (office) (fasti_policies_overdue) > 0
        for: 1h
        labels: {severity: info}
        annotations:
          summary: "{{ $labels.office }} is overdue on {{ $value }} policies"
          description: "`fasti report` lists them. The office answers with `fasti policy sign-off`."
      - alert: FastiFork
        expr: fasti_forks > 0
        labels: {severity: critical}
        annotations:
          summary: "An office's log has forked"
          description: "Its data directory was copied or restored, or its key was stolen. Run `fasti conflicts` at an admin office."
      - alert: FastiClock
        expr: abs(fasti_clock_ahead_seconds) > 300
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "The clock at {{ $labels.instance }} differs from other offices' clocks by {{ $value | humanizeDuration }}"
          description: "Synchronize it with NTP. A wrong clock can block writes."
      - alert: FastiUpgrade
        expr: fasti_deferred_entries > 0
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: "The node at {{ $labels.instance }} has entries that need a newer version"
          description: "Upgrade Fasti on this node."
      - alert: FastiBackupOverdue
        expr: time() - fasti_backup_last_timestamp_seconds > 2 * fasti_backup_interval_seconds
        for: 1h
        labels: {severity: critical}
        annotations:
          summary: "The node at {{ $labels.instance }} has no recent verified backup"
          description: "Run `fasti status` to see the error."
      - alert: FastiDiskFails
        expr: increase(fasti_commit_failures_total[10m]) > 0
        labels: {severity: critical}
        annotations:
          summary: "Database writes are failing at {{ $labels.instance }}"
          description: "Check the disk and its free space, and run `fasti doctor`."
      - alert: FastiDatabaseDamaged
        expr: fasti_database_damaged == 1
        labels: {severity: critical}
        annotations:
          summary: "The database at {{ $labels.instance }} is damaged"
          description: "Stop the node, check its disk, and run `fasti repair --dry-run`."
      - alert: FastiDatabaseDeleted
        expr: fasti_database_deleted == 1
        labels: {severity: critical}
        annotations:
          summary: "A database file at {{ $labels.instance }} was deleted or moved"
          description: "Do not stop the node. Move the file back, or run `fasti backup FILE` now."
      - alert: FastiDiskStalled
        expr: fasti_database_stalled == 1
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "The disk at {{ $labels.instance }} does not respond"
          description: "Check the disk or its mount."
      - alert: FastiCompactionFails
        expr: fasti_compaction_failing == 1
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "Compaction fails at {{ $labels.instance }}, so erased text stays on its disk"
          description: "Run `fasti doctor` to see the error."
      - alert: FastiJournalRecordDiscarded
        expr: fasti_journal_discarded_total > 0
        labels: {severity: info}
        annotations:
          summary: "The node at {{ $labels.instance }} discarded an incomplete journal record"
          description: "Unless the power failed, check the disk. A restart clears this alert."
      - alert: FastiErasuresWait
        expr: fasti_erasures_waiting > 0
        for: 1d
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} erasures at {{ $labels.instance }} wait for another office"
          description: "`fasti event erase` names the office. Start its node, or remove it. A wait for a revoked key ends by itself."
      - alert: FastiLogLinesDropped
        expr: increase(fasti_log_dropped_total[1h]) > 0
        labels: {severity: warning}
        annotations:
          summary: "The node at {{ $labels.instance }} is dropping log lines"
          description: "Check the program or disk that takes its standard error."
      - alert: FastiDocumentsMissing
        expr: fasti_documents_missing > 0
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} policy documents are missing or damaged at {{ $labels.instance }}"
          description: "`fasti doctor` names them."
      - alert: FastiAutomergeFails
        expr: fasti_automerge_failing == 1
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "The node at {{ $labels.instance }} cannot update its Automerge document"
          description: "Run `fasti doctor` to see the error."
