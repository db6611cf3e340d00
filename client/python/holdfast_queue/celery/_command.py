"""The `celery` program imports its plugins first, so Flower needs no module of the application."""

import click


@click.command(hidden=True)
def holdfast() -> None:
    """Shows that the transport is installed."""
    click.echo("holdfast:// URLs are available.")
