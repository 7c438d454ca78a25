"""The types of a decoded JSON or YAML object, such as a Kubernetes object or one of its parts."""

from collections.abc import Mapping
from typing import Any

type Json = Mapping[str, Any]
"""An object that the code only reads."""
type MutableJson = dict[str, Any]
"""An object that the code builds or changes."""
