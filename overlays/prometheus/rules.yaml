# Alert rules for a daily `leeward check` and for `leeward advance`. Scrape the Pushgateway with `honor_labels: true`.
groups:
  - name: leeward
    rules:
      - alert: LeewardCannotRestore
        expr: leeward_check_result{question="restore", state="not-ready"} == 1
        labels:
          severity: critical
        annotations:
          summary: "A restore of {{ $labels.pxc_cluster }} could lose data: {{ $labels.problem }} (check {{ $labels.check }})"
          description: Run `leeward check` for the fix.

      - alert: LeewardCannotFailOver
        expr: leeward_check_result{question="failover", state="not-ready"} == 1
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.pxc_cluster }} is not ready to fail over: {{ $labels.problem }}"
          description: Run `leeward check` for the fix.

      - alert: LeewardCannotTell
        expr: max without (question, state) (leeward_readiness{state="cannot-tell"}) == 1
        labels:
          severity: warning
        annotations:
          summary: "leeward could not check {{ $labels.pxc_cluster }}"
          description: Run `leeward check` to see which read failed.

      - alert: LeewardNothingChecked
        expr: leeward_checked_clusters == 0
        labels:
          severity: warning
        annotations:
          summary: "`leeward check` has failed, or could check no cluster: {{ $labels.repository }} {{ $labels.site }}"
          description: Read the log of its job. It needs a context.

      # The range keeps a job known after a restart has emptied the Pushgateway.
      - alert: LeewardCheckMissing
        expr: |
          time() - max by (instance, repository, base, site, selection) (max_over_time(leeward_check_timestamp_seconds[3d])) > 26 * 3600
          or absent_over_time(leeward_check_timestamp_seconds[3d])
        for: 1h
        labels:
          severity: warning
        annotations:
          summary: "The daily `leeward check` has published no recent result: {{ $labels.repository }} {{ $labels.site }}"
          description: Read the log of the job that runs it.

  # Remove this group if you do not run `leeward advance` on a schedule.
  - name: leeward-advance
    rules:
      # This has no `for`: `advance` has already waited, and it reports a lost backup only until it has replaced it.
      - alert: LeewardNeedsPerson
        expr: |
          leeward_advance_cluster_state{state="needs-person"} == 1
          unless ignoring (incident, state, reason, pull_request) leeward_advance_cluster_protection{state=~"protected|reported"}
        labels:
          severity: critical
        annotations:
          summary: "The backups of {{ $labels.pxc_cluster }} need a person: {{ $labels.reason }}"
          description: Run `leeward advance --dry-run` for the next step.

      # The backups work, as before a cleanup.
      - alert: LeewardNeedsPerson
        expr: |
          leeward_advance_cluster_state{state="needs-person"} == 1
          and ignoring (incident, state, reason, pull_request) leeward_advance_cluster_protection{state=~"protected|reported"}
        for: 1h
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.pxc_cluster }} is protected, but its incident needs a person: {{ $labels.reason }}"
          description: Run `leeward advance --dry-run` for the next step.

      - alert: LeewardApprovalWaiting
        expr: max by (repository, incident, pull_request) (leeward_advance_cluster_state{reason="approval"}) == 1
        for: 1h
        labels:
          severity: warning
        annotations:
          summary: "Incident {{ $labels.incident }} has waited an hour for an approval"
          description: "Review {{ $labels.pull_request }}"

      # One failed run is no alert if the next one follows soon.
      - alert: LeewardAdvanceCannotTell
        expr: |
          max by (repository, base, site) (
            leeward_advance_state{state="cannot-tell"} or leeward_advance_cluster_state{state="cannot-tell"}
          ) == 1
        for: 20m
        labels:
          severity: critical
        annotations:
          summary: "`leeward advance` fails, or cannot read a cluster: {{ $labels.repository }} {{ $labels.site }}"
          description: Backups may be failing, and leeward cannot rescue them. Read the log of its job.

      # Forges delay and drop scheduled runs, so this allows for two intervals and half an hour.
      - alert: LeewardAdvanceStopped
        expr: |
          time() - max by (repository, base, site) (max_over_time(leeward_advance_timestamp_seconds[3d]))
            > 2 * max by (repository, base, site) (last_over_time(leeward_advance_interval_seconds[3d]))
          or absent_over_time(leeward_advance_timestamp_seconds[3d])
        for: 30m
        labels:
          severity: critical
        annotations:
          summary: "`leeward advance` has stopped running or reporting: {{ $labels.repository }} {{ $labels.site }}"
          description: Check its schedule, the remaining CI minutes, and the log of its last job.
