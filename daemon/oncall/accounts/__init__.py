"""The sentences of all pages and chat messages. The status and the dashboard show the same ones.

Each ``describe_`` function returns one ``Account``. Other modules decide when it is due, and who gets it.
``tests/data/messages.txt`` shows the result of each.
"""
