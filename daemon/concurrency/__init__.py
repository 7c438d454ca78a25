"""Tools for tasks that share one event loop: delays between attempts, time slices, and fencing."""
