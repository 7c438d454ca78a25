"""``pullback doctor``: finds what would delay or prevent a rollback.

The examinations are pure: they take documents and return findings. The documents come from files, or from the cluster,
Prometheus and Alertmanager::

    engine                          runs all examinations on files or on a cluster
    examination, documents          the settings and documents that an examination needs, and its findings
    scope, embedded_config          which documents and rules are examined; configurations within objects
    alert_rules, promql*            alert rules and their expressions
    rule_effects                    the canaries that each rule would roll back, hold or miss
    alertmanager_config             routes and receivers of Alertmanager
    other_receivers                 what Pullback's routes do to the team's own alerts
    flagger_config                  Canary objects: webhooks, analysis, metrics
    route_config, canaries          routes, and the canaries that the daemon would find in the documents
    analysis                        queries of the gate checks, and detection by requests
    runbook_scripts                 shell commands that change traffic
    time_budget                     time from the first failed request to 0%
    cluster_state, live_endpoints   examinations that need a running cluster
"""
