"""Fixtures for the end-to-end tests."""

from tests.support.servers.dashboard_pages import chromium, release
from tests.support.servers.external_services import alerting_binaries, children, envoy, session, versions, webhook

__all__ = ["alerting_binaries", "children", "chromium", "envoy", "release", "session", "versions", "webhook"]
