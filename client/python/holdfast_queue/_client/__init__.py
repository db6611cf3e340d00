"""Client and AsyncClient, with one module for the requests and responses of each topic."""
