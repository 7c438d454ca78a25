"""The decisions about the webhooks and the suspension of a ``Canary``. Pure."""
