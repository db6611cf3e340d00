"""The application that mariadb_chaos.py runs."""
