"""Pushes messages to a ring of Anel nodes, and reports when each is durable. `anel.aio` does the same for asyncio."""

from .client import Client
from .options import Options
from .outcome import Closed, Durable, Error, Refused, Unknown

__all__ = ["Client", "Closed", "Durable", "Error", "Options", "Refused", "Unknown"]
