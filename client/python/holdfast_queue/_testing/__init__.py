"""The fake and the temporary node, for users' tests. Only the entry points import them."""
