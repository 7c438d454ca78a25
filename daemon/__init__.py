"""Pullback sets a canary's traffic to 0% when an alert reports that the canary harms users.

``docs/explanation/architecture.md`` describes the packages. To follow an alert, start with ``core.alerts.intake``.
"""

from daemon.compat._old_imports import _install

__version__ = "0.11.0"

_install()
