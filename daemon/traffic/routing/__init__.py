"""One routing model for all kinds of route objects, without I/O and clock.

``kinds`` parse an object into a ``Route`` and turn a plan into a JSON Patch. ``planner`` decides what changes.
``routes`` combines both for the rest of the daemon.
"""
