"""Functions of earlier releases that the daemon no longer uses. They may import from every layer."""
