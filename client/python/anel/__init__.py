"""Send messages to an Anel ring exactly once, and read them back. For asyncio, see `anel.aio`."""

from importlib import import_module
from typing import TYPE_CHECKING

from .client import Client
from .messages import Message
from .options import Options
from .outcome import Closed, Durable, Error, IdempotencyConflict, Lost, Refused, ResumeError, Unknown, Unreadable
from .producer import Producer, Progress
from .reader import Reader

__version__ = "4.0.0"  # as in CMakeLists.txt

__all__ = [
    "Client", "Closed", "Durable", "Error", "IdempotencyConflict", "Lost", "Message", "Options", "Producer", "Progress",
    "Reader", "Refused", "ResumeError", "Unknown", "Unreadable"
]

if TYPE_CHECKING:
    from . import testing as testing
else:
    def __getattr__(name: str) -> object:
        """Loads `anel.testing` on first use, because only tests need it."""
        if name == "testing":
            return import_module(".testing", __name__)
        raise AttributeError(f"module {__name__!r} has no attribute {name!r}")
