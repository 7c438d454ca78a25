"""Tools for tasks that share one event loop: delays between attempts, time slices, fencing, and the clock."""
