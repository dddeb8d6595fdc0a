# Alert rules for the metrics of a daily `leeward check --format prometheus`.
groups:
  - name: leeward
    rules:
      - alert: LeewardCannotRestore
        expr: leeward_check_result{question="restore", state="not-ready"} == 1
        labels:
          severity: critical
        annotations:
          summary: "A restore of {{ $labels.pxc_cluster }} could lose data: {{ $labels.problem }}"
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

      - alert: LeewardCheckMissing
        expr: time() - leeward_check_timestamp_seconds > 26 * 3600 or absent(leeward_check_timestamp_seconds)
        for: 1h
        labels:
          severity: warning
        annotations:
          summary: The daily `leeward check` has published no recent result
          description: Read the log of the job that runs it.
