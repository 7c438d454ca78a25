"""Pullback sets a canary's traffic to 0% when an alert reports that the canary harms users.

Packages, from the highest layer to the lowest. A module imports only from lower layers (``.importlinter``)::

    cli                   commands
    sandbox               embedded Kubernetes API, Flagger and Istio for the demo and the tests
    doctor, drill         check a setup; test it with a real alert
    app                   builds the daemon from its settings
    server                HTTP: webhooks, API, dashboard
    controller            caches, work queues, the reconcile loop, and the tasks of the leader
    checks, notifiers     one module per kind of check and of notification channel
    evidence, telemetry   logs and manifests of canary pods; metrics and logs of the daemon
    settings              the configuration
    kubernetes, clients   the Kubernetes API; other systems over HTTP
    protocols             interfaces that the controller uses
    policy                decisions and plans, as pure functions
    ownership             decides whether Pullback may change an object for a canary
    routing               one model for all kinds of routes
    model                 values: canaries, alerts, routes, decisions, records

An alert passes ``server.webhooks``, ``controller.alert_intake`` and the work queue of its canary.
``controller.reconciler`` then takes a snapshot of the canary, evaluates it, plans the missing writes and executes them.
After a crash or a conflict, the next pass does only what is still missing.
"""

__version__ = "0.1.0"
