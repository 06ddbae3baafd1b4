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
      - alert: FastiCheckFails
        # Every check of `fasti doctor`. To accept a warning, exclude it, as in fasti_check_status{check!="single_admin"}.
        # The severity is the recent maximum, because a label that alternates would restart the five minutes each time.
        expr: max_over_time(fasti_check_status[30m]) and fasti_check_status > 0
        for: 5m
        labels:
          severity: '{{ if ge $value 2.0 }}critical{{ else }}warning{{ end }}'
        annotations:
          summary: "The {{ $labels.check }} check fails at {{ $labels.instance }}"
          description: "Run `fasti doctor` there for the finding and its remedy."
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
