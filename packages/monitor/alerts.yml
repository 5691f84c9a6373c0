# Alert rules for Prometheus. They use only /metrics, which needs no token, and expect that the name of each scrape job
# starts with "quorate". See docs/operate/monitoring.md. A bare replica has no CLI: where a hint names "quorate status" or
# "quorate events", read its log.
#
# Several nodes can report the same problem. So most rules drop the label "instance", and one problem is one alert.
# A node may be away for five minutes, which is enough for an upgrade or a reboot.
groups:
  - name: quorate-nodes
    rules:
      - alert: QuorateNodeUnreachable
        expr: up{job=~"quorate.*"} == 0
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "Prometheus cannot read the metrics of {{ $labels.instance }}."
          hint: >-
            Start the host, and see "systemctl status quorate" there. If the service runs, Prometheus' list of targets
            says what fails, such as the network or an expired token.

      - alert: QuorateVoterMissing
        expr: max without (instance) (quorate_problems{code="silent"}) > 0
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "Node {{ $labels.node }} is dead or cut off, so the group survives one failure less."
          hint: Start the node, or restore the network to it. Run "quorate doctor" on its host.

      - alert: QuorateNoQuorum
        expr: quorate_primary == 0 unless quorate_catching_up == 1 unless quorate_replaced == 1
        for: 2m
        labels:
          severity: critical
        annotations:
          summary: "{{ $labels.instance }} is not part of a majority, and commits nothing."
          hint: Run "quorate status" on this host. Usually, you must start the nodes that it names, or restore the network.

      - alert: QuorateReplaced
        expr: quorate_replaced == 1
        for: 2m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }} is out of service, because the group was recovered on another node."
          hint: Run "quorate status" on this host, which compares the two sides.

      - alert: QuorateCatchUpSlow
        expr: quorate_catching_up == 1
        for: 1h
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }} has been fetching missing entries for an hour."
          hint: See its progress with "quorate status". Check its disk and its network with "quorate doctor".

      # A reboot changes the ring twice. The limit leaves room to reboot all hosts in turn.
      - alert: QuorateRingUnstable
        expr: increase(quorate_ring_changes_total[15m]) > 2 * quorate_voters + 6
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "Corosync on {{ $labels.instance }} keeps forming new rings, and the group pauses each time."
          hint: >-
            Check the links with "quorate doctor". If hosts pause, as virtual machines do, raise totem.token in
            corosync.conf.

      - alert: QuorateLinkDown
        expr: max without (instance) (quorate_problems{code="link-down"}) > 0
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "A link of Corosync from node {{ $labels.node }} to a working host is down."
          hint: '"quorate status" names the link and the host. Repair that network before another one fails.'

      - alert: QuorateDiskSlow
        expr: histogram_quantile(0.99, rate(quorate_disk_sync_duration_seconds_bucket[5m])) > 0.5
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: "More than 1 % of the disk syncs of {{ $labels.instance }} take longer than half a second."
          hint: Check the disk, and what else uses it. "quorate doctor" measures it.

      - alert: QuorateWrongClock
        expr: max without (instance) (quorate_problems{code=~"wrong-clock|clocks-disagree"}) > 0
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "The clock of node {{ $labels.node }} differs from the group's time by a minute or more."
          hint: Synchronize it with NTP. If it is right, correct the clocks of the other hosts.

      # Nodes with different states give different responses. Each further write makes the repair harder.
      - alert: QuorateStatesDiffer
        expr: max without (instance, node) (quorate_problems{code="states-differ"}) > 0
        labels:
          severity: critical
        annotations:
          summary: The nodes have different states, and no majority tells which is right.
          hint: '"quorate status" names the nodes and the repair. Do not restart or empty any node before you back up the running node with the right state.'

      # The group never recovers from this on its own.
      - alert: QuorateDataMissing
        expr: max without (instance, node) (quorate_problems{code="lost-data"}) > 0
        labels:
          severity: critical
        annotations:
          summary: Voters have started without their data, and the group waits so that it loses no confirmed change.
          hint: '"quorate status" names the nodes. Check that their data directories are mounted before you recover the group.'

      - alert: QuorateEntriesMayBeLost
        expr: increase(quorate_warnings_total{notice=~"recovered|intact-minority|archived"}[1h]) > 0
        labels:
          severity: warning
        annotations:
          summary: The group has continued without the log of some nodes, after a restore or "quorate recover".
          hint: 'See "quorate events" on {{ $labels.instance }}, and check that no data is missing.'

  - name: quorate-services
    rules:
      - alert: QuorateMemoryFull
        expr: max without (instance, code) (quorate_problems{code=~"memory-full|memory-nearly-full"}) > 0
        for: 2m
        labels:
          severity: critical
        annotations:
          summary: The group rejects new data, or has used 70 % of the memory for its state.
          hint: Delete data, or give each voter a larger heap. "quorate status" shows the sizes.

      - alert: QuorateStoreFull
        expr: max without (instance, code) (quorate_problems{code=~"store-full|store-nearly-full"}) > 0
        for: 2m
        labels:
          severity: critical
        annotations:
          summary: The store rejects writes, or has used 90 % of its quota.
          hint: Lower store.keepHistoryMs, delete keys and compact, or raise the quota. "quorate status" shows the sizes, and names the setting.

      - alert: QuorateSettingRejected
        expr: max without (instance) (quorate_problems{code="setting-rejected"}) > 0
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: A setting was rejected, so its previous value still holds.
          hint: '"quorate status" names the setting and the reason. Correct its value.'

      - alert: QuorateEffectsUnhandled
        expr: max without (instance) (quorate_problems{code="effects-unhandled"}) > 0
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: Effects are waiting, and no present node has a handler for them.
          hint: '"quorate status" names the effect. Start a node that performs it, or add its handler to the service.'

      - alert: QuorateJobFailing
        expr: max without (instance) (quorate_problems{code="job-failing"}) > 0
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: A job has failed, and has not succeeded since.
          hint: '"quorate status" names it. See its output with "quorate job logs", and correct or pause the job.'

      - alert: QuorateJobUnrunnable
        expr: max without (instance) (quorate_problems{code="job-unrunnable"}) > 0
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: No present node can run a job.
          hint: '"quorate status" names the handler, tag or user that the job needs. Provide it, or change the job.'

      - alert: QuorateJobOverdue
        expr: max without (instance) (quorate_problems{code="job-overdue"}) > 0
        labels:
          severity: warning
        annotations:
          summary: A job has not succeeded in the expected time.
          hint: '"quorate status" names it. See why with "quorate job history".'

      # This also fires if the next run of the job has succeeded.
      - alert: QuorateRunsUnfinished
        expr: max without (instance) (increase(quorate_jobs_runs_total{status=~"timed-out|lost|missed"}[15m])) > 0
        labels:
          severity: warning
        annotations:
          summary: "A run has ended as {{ $labels.status }} in the last 15 minutes."
          hint: >-
            "quorate events" names the run. Check whether its work was done, and repeat it with "quorate job run". If
            it has timed out, the job may need a longer timeout.

  # These rules cover all problems without a rule above, also those that later versions add.
  - name: quorate-other-problems
    rules:
      - alert: QuorateCriticalProblem
        expr: >-
          max without (instance) (quorate_problems{
            critical="true", code!~"silent|no-quorum|catching-up|states-differ|lost-data|replaced"
          }) > 0
        for: 5m
        labels:
          severity: critical
        annotations:
          summary: "A node or the group does not work: {{ $labels.code }}."
          hint: '"quorate status" says what is wrong, and what to do.'

      - alert: QuorateProblem
        expr: >-
          max without (instance) (quorate_problems{
            critical="false",
            code!~"link-down|wrong-clock|clocks-disagree|memory-full|memory-nearly-full|store-full|store-nearly-full|setting-rejected|effects-unhandled|job-failing|job-unrunnable|job-overdue"
          }) > 0
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: "A problem needs attention: {{ $labels.code }}."
          hint: '"quorate status" says what is wrong, and what to do.'
