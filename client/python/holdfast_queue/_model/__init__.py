"""Values, checks, errors and the protocol's messages. Nothing here uses the network."""
