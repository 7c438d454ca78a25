"""One function for each cause that the status can name. ``diagnosis`` lists and ranks them.

Each function reads only ``StatusFacts``. It does not know what the others have found.
"""
