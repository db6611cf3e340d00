"""Connections to the nodes, and calls that survive the loss of one."""
