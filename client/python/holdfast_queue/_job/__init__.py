"""Job, and what a handler makes of it: outcomes, results, failures, progress and steps."""
