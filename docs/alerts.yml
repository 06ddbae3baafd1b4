# Prometheus alert rules for Fasti. See operations.md for troubleshooting.
#
# No alert may resolve because its problem got worse. Labels are fixed, because they identify an alert. A node that is down or
# stalled reports fewer series, so last_over_time keeps their values until the alert for that failure fires.
groups:
  - name: fasti
    rules:
      - alert: FastiNodeDown
        expr: up{job="fasti"} == 0
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "Prometheus cannot read the node at {{ $labels.instance }}"
          description: >-
            Run `fasti doctor` there. If the node is down, check `journalctl -u fasti`; only this office's users are affected.
            If it runs, Prometheus's target page has the error: 401 or 429 means that its token was removed or has expired.
      - alert: FastiCheckFails
        # Every check of `fasti doctor`. To accept a warning, exclude it, as in fasti_check_status{check!="single_admin"}.
        # It keeps firing beside the critical alert.
        expr: last_over_time(fasti_check_status[10m]) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The {{ $labels.check }} check fails at {{ $labels.instance }}"
          description: "Run `fasti doctor` there for the finding and its remedy."
      - alert: FastiCheckFails
        # The recent maximum, because a check that alternates between 1 and 2 would restart the five minutes each time.
        expr: max_over_time(fasti_check_status[30m]) > 1 and last_over_time(fasti_check_status[10m]) > 0
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "The {{ $labels.check }} check fails at {{ $labels.instance }}"
          description: "Run `fasti doctor` there for the finding and its remedy."
      - alert: FastiDiskFails
        # The node recovers from a disk error within a second, so no check fails for five minutes.
        expr: increase(fasti_commit_failures_total[10m]) > 0
        labels: {severity: critical}
        annotations:
          summary: "Database writes are failing at {{ $labels.instance }}"
          description: "The node's log has the errors. Check the disk and its free space."
      - alert: FastiDocumentDamaged
        # The node rebuilds the file within minutes, so no check fails.
        expr: increase(fasti_automerge_network_rebuilds_total[1h]) > 0
        labels: {severity: warning}
        annotations:
          summary: "The node at {{ $labels.instance }} has rebuilt a damaged Automerge document"
          description: "No data is lost. Check the disk and the memory, because the next damage may be in the database."
      - alert: FastiSystemDoesNotConfirm
        expr: last_over_time(fasti_deliveries_oldest_seconds[10m]) > 900
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.system }} has not confirmed a change for {{ $value | humanizeDuration }}"
          description: "Run `fasti subscription deliveries` to see the error."
      - alert: FastiDeliveriesGivenUp
        expr: last_over_time(fasti_deliveries_dead[10m]) > 0
        labels: {severity: critical}
        annotations:
          summary: "{{ $value }} deliveries to {{ $labels.system }} have been failing for five days"
          description: "Run `fasti subscription deliveries` to see the error, and fix the external system. The node keeps retrying."
      - alert: FastiMemberAway
        expr: last_over_time(fasti_member_connected[10m]) == 0
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.office }} has been unreachable for an hour"
      - alert: FastiLinkStalls
        expr: last_over_time(fasti_member_stalled[10m]) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The link between {{ $labels.instance }} and {{ $labels.office }} keeps breaking"
          description: "The path probably drops large packets (an MTU problem). Run `fasti doctor` there for the remedy."
      - alert: FastiNodeBehind
        expr: >-
          last_over_time(fasti_member_ahead[10m]) > 0 and on (office, instance) (
            max_over_time(fasti_member_connected[5m]) == 1
            or ALERTS{alertname="FastiNodeBehind", alertstate="firing"}
          )
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "The node at {{ $labels.instance }} lacks entries that {{ $labels.office }} has"
          description: "Run `fasti status` there. Unless it is catching up over a slow link, check its log and `fasti doctor`."
      - alert: FastiMemberBehind
        # Above 30 offices, acknowledgments wait for a round, and an office that misses one counts as offline.
        # A reconnection does not restart the ten minutes. Once it fires, it continues if the office disconnects.
        # Under steady writes, some acknowledgments are always on their way, so the last two minutes' entries do not count.
        expr: >-
          last_over_time(fasti_member_behind_entries[10m]) > 0 and on (office, instance) (
            max_over_time(fasti_member_connected[5m]) == 1 and on (instance) count by (instance) (fasti_member_connected) < 30
            or ALERTS{alertname="FastiMemberBehind", alertstate="firing"}
          ) unless on (office, instance) (
            fasti_member_behind_entries <= on (instance) group_left ()
              max_over_time(fasti_entries[2m]) - min_over_time(fasti_entries[2m])
          )
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.office }} is {{ $value }} entries behind"
      - alert: FastiConflicts
        expr: last_over_time(fasti_conflicts[10m]) > 0
        for: 4h
        labels: {severity: info}
        annotations:
          summary: "{{ $value }} conflicts need a decision"
          description: "Resolve them in the web UI or with `fasti conflicts`."
      - alert: FastiSignOffOverdue
        expr: max by (office) (last_over_time(fasti_policies_overdue[10m])) > 0
        for: 1h
        labels: {severity: info}
        annotations:
          summary: "{{ $labels.office }} is overdue on {{ $value }} policies"
          description: "`fasti report` lists them. The office answers with `fasti policy sign-off`."
      - alert: FastiFork
        expr: last_over_time(fasti_forks[10m]) > 0
        labels: {severity: critical}
        annotations:
          summary: "An office's log has forked"
          description: "Its data directory was copied or restored, or its key was stolen. Run `fasti conflicts` at an admin office."
