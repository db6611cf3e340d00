"""What typed data needs to know of type variables, Pydantic's paths and durations as text."""
